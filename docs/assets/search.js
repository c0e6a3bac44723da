// Lets the search find the line of a log that is pasted into it. The theme would look for words that begin with "a",
// "the" or "is", and prefers pages with one of them in their title.

const TEXTS = "reference/error-texts/";
const MARK = "textofthecode";
const LINE = 5; // words
const FEWEST = 3; // words of a text that say enough to be recognized

/** Each text of the page with its place, its fixed parts between the values, and a word that only its document has. */
const texts = [];

/** One more document for each text of the page, with the text as its title and the explanation below it. */
function withTexts(docs) {
  const listed = docs.filter(({ location }) => location.startsWith(`${TEXTS}#`));
  const explained = (text) => text.split("<ul>")[0];
  const above = ({ title }) => listed.find((other) => other.title === title.split(":")[0]);
  return docs.concat(
    listed.flatMap((section) =>
      [...section.text.matchAll(/<li>(.*?)<\/li>/gs)].map(([, item], number) => {
        const title = item.replace(/<[^>]+>/g, "");
        const name = `${MARK}${texts.length}`;
        texts.push({ name, parts: parts(title) });
        return {
          location: `${section.location}:~:${number}`,
          title,
          text: `${explained(section.text) || explained(above(section).text)}<p hidden>${MARK} ${name}</p>`,
        };
      }),
    ),
  );
}

const plain = (text) => text.replace(/&\w+;|[^\p{L}\p{N}_…]+/gu, " ").toLowerCase();
const parts = (title) =>
  ` ${plain(title.replace(/\{\w+\}/g, "…")).trim()} `.split("…").filter((part) => part.trim());
const words = (text) => text.split(" ").filter(Boolean).length;

/** The texts that a line consists of, by the number of their words. If it has no whole text, its end may be cut off. */
function textsIn(line) {
  const given = ` ${plain(line).trim()} `;
  const isIn = ({ parts }) => {
    let end = 0;
    return parts.every((part) => {
      const start = given.indexOf(part, end);
      end = start + part.trimEnd().length;
      return start >= 0;
    });
  };
  const length = ({ parts }) => words(parts.join(" "));
  const among = (all) => all.filter((text) => length(text) >= FEWEST && isIn(text));
  const whole = among(texts);
  const found = whole.length ? whole : among(texts.map(({ name, parts }) => ({ name, parts: parts.slice(0, -1) })));
  return found.sort((one, other) => length(other) - length(one));
}

/** A line is compared word by word, and what stands in quotes or is a number counts less, as it is a value. */
function rewritten(query) {
  const found = textsIn(query);
  const longest = found.length ? words(found[0].parts.join(" ")) : 0;
  const sure = found.map(({ name, parts }) => `${name}^${words(parts.join(" ")) === longest ? 9999 : 999}`);
  const all = new Set(withoutSmall(query).match(/\w+/g));
  if (all.size < LINE) return found.length ? sure.concat(...all).join(" ") : `${withoutSmall(query)} -${MARK}`;
  const values = new Set(query.match(/'[^']*'|\d+/g)?.flatMap((value) => value.match(/\w+/g) ?? []));
  return sure.concat([...all].map((word) => `${word}^${values.has(word) ? 1 : 9}`)).join(" ");
}

/** Words that say nothing about a subject. The theme would look for all words that begin with them. */
const SMALL = /(?<![\w.+-])(?:a|an|and|are|can|do|does|for|from|how|i|in|is|it|my|of|on|or|the|to|what|when|with)(?![\w.+-])/gi;
const withoutSmall = (query) => query.replace(SMALL, " ").trim() || query;

/** Pages that explain a subject come before those that list names, texts and figures. */
const LISTS = /^(reference|operations\/messages|operations\/command-line|start\/comparison|transports\/options)\//;
const weighed = (doc) => (LISTS.test(doc.location) ? { ...doc, boost: 0.3 } : doc);

const SETUP = 0;
const QUERY = 2;
const post = Worker.prototype.postMessage;
Worker.prototype.postMessage = function (message, ...others) {
  const { type, data } = message;
  if (type === SETUP) message = { type, data: { ...data, docs: withTexts(data.docs.map(weighed)) } };
  if (type === QUERY && data.trim()) message = { type, data: rewritten(data) };
  return post.call(this, message, ...others);
};
