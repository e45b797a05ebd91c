# SPDX-License-Identifier: MIT
# Completion of peerfs(1) for fish.  The candidates come from "peerfs --complete".

function __peerfs_candidates
    set -l words (commandline -opc)
    set -e words[1]
    set -l current (commandline -ct)
    for line in (command peerfs --complete $words "$current" 2>/dev/null)
        switch $line
            case :files
                __fish_complete_path "$current"
            case :dirs
                __fish_complete_directories "$current"
            case '*'
                printf '%s\n' $line
        end
    end
end

complete -c peerfs -f -a '(__peerfs_candidates)'
