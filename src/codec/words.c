// SPDX-License-Identifier: MIT
/*
 * words.c - see words.h
 *
 * I1  in the order of the alphabet; no two begin with the same three letters
 * I2  no two are fewer than three slips of the finger apart, so a mistyped one is none
 */
#include "codec/words.h"
#include "base/text.h"

static const char words[256][WORDS_LEN_MAX + 1] = {
	"admiral", "airport",  "album",   "almond",  "anchor",   "antler",   "apple",   "apron",
	"arctic",  "artist",   "atlas",   "autumn",  "avenue",   "balloon",  "bamboo",  "barrel",
	"battery", "beaver",   "bedroom", "bicycle", "bishop",   "blossom",  "bonfire", "boulder",
	"bread",   "bridge",   "bronze",  "buffalo", "cabin",    "cactus",   "camera",  "captain",
	"carrot",  "castle",   "cellar",  "cement",  "cherry",   "chimney",  "chorus",  "cinema",
	"circus",  "cliff",    "clover",  "cobalt",  "coconut",  "coffee",   "cotton",  "cousin",
	"coyote",  "cricket",  "crown",   "crystal", "cupboard", "cushion",  "daisy",   "dancer",
	"denim",   "desert",   "diamond", "doctor",  "dolphin",  "domino",   "donkey",  "dragon",
	"drizzle", "dusk",     "eagle",   "earth",   "eclipse",  "emerald",  "engine",  "envelope",
	"eraser",  "evening",  "fabric",  "falcon",  "family",   "feather",  "fence",   "finger",
	"fjord",   "flute",    "forest",  "fossil",  "freckle",  "friend",   "funnel",  "galaxy",
	"gazelle", "gecko",    "geyser",  "giraffe", "glacier",  "globe",    "goblet",  "golden",
	"gondola", "gorilla",  "granite", "green",   "guitar",   "hammer",   "hazel",   "hedge",
	"helmet",  "hippo",    "holiday", "horizon", "hunter",   "iceberg",  "igloo",   "indigo",
	"insect",  "island",   "ivory",   "jacket",  "jaguar",   "jasmine",  "jelly",   "jersey",
	"jigsaw",  "journal",  "jungle",  "kayak",   "kettle",   "kingdom",  "kitchen", "kiwi",
	"koala",   "ladder",   "lagoon",  "lantern", "laptop",   "leopard",  "lettuce", "library",
	"lilac",   "linen",    "lizard",  "llama",   "lobster",  "magnet",   "mammoth", "mango",
	"marble",  "meadow",   "melon",   "mermaid", "meteor",   "mirror",   "mitten",  "mosaic",
	"muffin",  "museum",   "napkin",  "nectar",  "needle",   "nephew",   "nutmeg",  "oasis",
	"ocean",   "octopus",  "office",  "olive",   "onion",    "opera",    "orange",  "orbit",
	"orchid",  "ostrich",  "oxygen",  "paddle",  "palace",   "pasta",    "pebble",  "pelican",
	"pencil",  "pepper",   "piano",   "pickle",  "pigeon",   "pirate",   "pizza",   "planet",
	"poppy",   "prairie",  "pretzel", "prince",  "pudding",  "pumpkin",  "puzzle",  "pyramid",
	"quarry",  "quilt",    "rabbit",  "raccoon", "radio",    "rainbow",  "raven",   "record",
	"rhino",   "ribbon",   "sailor",  "sandal",  "satchel",  "sausage",  "scarf",   "school",
	"scooter", "season",   "shelf",   "shovel",  "sister",   "skate",    "sleigh",  "snail",
	"soccer",  "soldier",  "spider",  "sponge",  "station",  "sugar",    "sunset",  "teapot",
	"temple",  "tennis",   "thimble", "timber",  "toast",    "tomato",   "tornado", "towel",
	"tractor", "triangle", "trumpet", "tulip",   "turtle",   "umbrella", "unicorn", "valley",
	"vanilla", "village",  "violin",  "volcano", "voyage",   "waffle",   "walnut",  "water",
	"weasel",  "whale",    "whistle", "window",  "wombat",   "yacht",    "yellow",  "zebra",
};

const char *words_at(uint8_t k)
{
	return words[k];
}

const char *words_complete(struct bytes begun)
{
	const char *found = NULL;

	for (size_t k = 0; k < ARRAY_LEN(words) && begun.len <= WORDS_LEN_MAX; k++) {
		if (begun.len && memcmp(words[k], begun.at, begun.len) != 0)
			continue;
		if (found)
			return NULL;
		found = words[k];
	}
	return found;
}

void words_code_init(struct words_code *c, const uint8_t random[WORDS_RANDOM])
{
	c->number = (uint8_t)(1 + bytes_get_u32(random) % WORDS_NUMBER_MAX);
	c->word[0] = random[4];
	c->word[1] = random[5];
}

void words_code_print(const struct words_code *c, char ret[WORDS_CODE_TEXT])
{
	(void)snprintf(ret, WORDS_CODE_TEXT, "%u-%s-%s", c->number, words[c->word[0]],
		       words[c->word[1]]);
}

/* Return the length of the blank, dash or punctuation that text starts with, or 0. */
static size_t separator(struct bytes text)
{
	if (text.len && text.at[0] && strchr(".,:()<>`", text.at[0]))
		return 1;
	return text_blank(text) + text_dash(text) + text_quote(text);
}

struct bytes words_next(struct bytes *text)
{
	while (separator(*text))
		*text = text_after(*text, separator(*text));
	struct bytes part = {text->at, 0};

	for (; text->len && !separator(*text); part.len++)
		*text = text_after(*text, 1);
	return part;
}

bool words_find(struct bytes word, uint8_t *ret)
{
	char small[WORDS_LEN_MAX + 1] = "";

	for (size_t k = 0; k < word.len && k < WORDS_LEN_MAX; k++)
		small[k] = (char)(word.at[k] >= 'A' && word.at[k] <= 'Z' ? word.at[k] - 'A' + 'a'
									 : word.at[k]);
	for (size_t k = 0; k < ARRAY_LEN(words) && word.len <= WORDS_LEN_MAX; k++)
		if (memcmp(small, words[k], sizeof(small)) == 0) {
			*ret = (uint8_t)k;
			return true;
		}
	return false;
}

bool words_find_by_start(struct bytes word, uint8_t *ret)
{
	uint8_t start[WORDS_DISTINCT];

	if (word.len < sizeof(start))
		return false;
	for (size_t k = 0; k < sizeof(start); k++)
		start[k] = text_lower(word.at[k]);
	for (size_t k = 0; k < ARRAY_LEN(words); k++) {
		if (memcmp(start, words[k], sizeof(start)) != 0)
			continue;
		*ret = (uint8_t)k;
		return true;
	}
	return false;
}

enum err words_code_parse(const char *text, struct words_code *ret, struct bytes *unknown)
{
	struct bytes rest = bytes_text(text);
	const struct bytes number = words_next(&rest), first = words_next(&rest);
	const struct bytes second = words_next(&rest);
	struct words_code c = {0};

	static_assert(WORDS_NUMBER_MAX == 99, "two digits");
	if (number.len > 2 || !second.len || words_next(&rest).len)
		return fail(ERR_MALFORMED);
	for (size_t k = 0; k < number.len; k++) {
		if (number.at[k] < '0' || number.at[k] > '9')
			return fail(ERR_MALFORMED);
		c.number = (uint8_t)(c.number * 10 + (number.at[k] - '0'));
	}
	if (!c.number)
		return fail(ERR_MALFORMED);
	*unknown = first;
	if (!words_find(first, &c.word[0]))
		return ERR_NOENT;
	*unknown = second;
	if (!words_find(second, &c.word[1]))
		return ERR_NOENT;
	*ret = c;
	return ERR_OK;
}
