// SPDX-License-Identifier: MIT
// dht_nodes.mjs DIRECTORY PORT ALL OWN - as dht_nodes.py, with the bittorrent-dht in DIRECTORY
import { Buffer } from "node:buffer";
import { createPublicKey, verify } from "node:crypto";
import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";

const KNOWN_ENOUGH = 24;
const [directory, portText, allText, ownText] = process.argv.slice(2);
const port = Number(portText);
const everybody = allText.split(",");
const enough = Math.min(Math.floor((everybody.length * 3) / 4), KNOWN_ENOUGH);
const { default: Dht } = await import(`${directory}/node_modules/bittorrent-dht/index.js`);

function isSigned(signature, message, publicKey) {
  const key = { kty: "OKP", crv: "Ed25519", x: Buffer.from(publicKey).toString("base64url") };
  return verify(null, message, createPublicKey({ key, format: "jwk" }), signature);
}

function start(address) {
  const node = new Dht({ bootstrap: false, verify: isSigned }); // the default is a public host
  return new Promise((resolve) => node.listen(port, address, () => resolve(node)));
}

let lonely = await Promise.all(ownText.split(",").map(start));
while (lonely.length > 0) {
  for (const node of lonely) {
    for (const host of everybody) node.addNode({ host, port });
  }
  await pause(1000);
  lonely = lonely.filter((node) => node.nodes.count() < enough);
}
process.stdout.write("ready\n");
process.stdin.on("end", () => process.exit()).resume();
