// Lets the search answer questions, such as "how to connect to rabbitmq", with the page that explains the subject.
// The theme's worker finds the sections that have any word of a query. This script puts them in order, because the
// theme lets one common word in a heading beat a rare word in the text.

/** Words that say nothing about a subject. The theme would look for all words that begin with them. */
const SMALL = /(?<![\w.+-])(?:a|an|and|are|as|be|by|can|do|does|for|from|how|i|in|is|it|my|of|on|or|the|to|what|when|with)(?![\w.+-])/gi;
const withoutSmall = (text) => text.replace(SMALL, " ").trim() || text;

/** The theme finds all words that begin with a term, so "scheduling" without its ending also finds "schedule". */
const ENDINGS = /\b([a-z]{4,}?)(?:abilit|able|at(?=e|i|or)|i[sz](?=e|a|ing)|ion|ment|ing|ie[sd]|e[dr]|or|e|y|(?<!s)s)+\b/g;
const SHORT_PLURAL = /\b([a-z]{2}[a-rt-z])s\b/g;
const DOUBLED = /\b([a-z]{2,}([glnp]))\2\b/g;
const withoutEndings = (text) => text.toLowerCase().replace(SHORT_PLURAL, "$1").replace(ENDINGS, "$1").replace(DOUBLED, "$1");

/** With quotes, `+` or `-` the theme looks for whole words, so these keep their endings. */
const OPERATOR = /"|(^|\s)[+-]/;
const widened = (query) => (OPERATOR.test(query) ? query : withoutEndings(withoutSmall(query)));

function wordsOf(html) {
  const text = withoutSmall(html.replace(/<[^>]*>|&\w+;/g, " ")).toLowerCase();
  return (text.match(/\w+/g) ?? []).map((full) => ({ full, stem: withoutEndings(full) }));
}

/** The names of a section are the parts of its heading, and its other names from the glossary. */
function sectionOf({ title, tags = [], text }) {
  const names = [...title.split(/[:(,]| and /), ...tags].map(wordsOf);
  return { names: names.filter((name) => name.length), text: wordsOf(text) };
}

const LISTS = /^(reference|listings)\//;
const SURVEYS = /^(moving|tutorial|start\/comparison|operations\/(command-line|dead-letters|troubleshooting|upgrading))\//;
const CLASS_NAME = /[a-z][A-Z][a-z]/;

/** Guides come before pages that touch many subjects, and those before the reference, unless a class is asked for. */
function weightOf(location, query) {
  if (LISTS.test(location)) return CLASS_NAME.test(query) ? 1 : 0.27;
  return SURVEYS.test(location) ? 0.7 : 1;
}

const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
const best = (numbers) => Math.max(0, ...numbers);

/** The same word counts most, then another form of it, and least a word that only begins like it. */
function likeness(asked, word) {
  if (word.full === asked.full) return 1;
  if (word.stem === asked.stem) return 0.8;
  return word.full.startsWith(asked.stem) ? 0.3 : 0;
}

/** How much a section is about each word of the query. A name counts the more, the more of it the query has. */
function strengths(words, { names, text }) {
  const shareOf = (name) => sum(name.map((word) => best(words.map((asked) => likeness(asked, word))))) / name.length;
  return words.map((asked) => {
    const named = best(names.map((name) => best(name.map((word) => likeness(asked, word))) * (0.4 + shareOf(name))));
    const mentions = sum(text.map((word) => likeness(asked, word)));
    return 2 * named + mentions / (mentions + 1);
  });
}

/** Orders the pages by their best section. A rare word counts more, and so does a word that the whole page is about. */
function ranked(pages, query, sections) {
  const words = wordsOf(query);
  const found = pages.map((hits) => hits.map((hit) => strengths(words, sections.get(hit.location))));
  const counts = words.map((_, w) => found.flat().filter((section) => section[w]).length);
  const rarity = counts.map((count) => Math.sqrt(Math.log(1 + sections.size / (1 + count))));
  pages.forEach((hits, p) => {
    const ofPage = words.map((_, w) => Math.log(1 + sum(found[p].map((section) => section[w]))));
    hits.forEach((hit, s) => {
      const points = sum(found[p][s].map((own, w) => rarity[w] * (own + 0.6 * ofPage[w])));
      const isTop = !hit.location.includes("#");
      hit.score &&= points * weightOf(hit.location, query) * (isTop ? 1.2 : 1); // 0 marks a title that is no hit
      const marked = hit.tags?.filter((tag) => tag.includes("<mark>"));
      hit.tags = marked?.length ? marked : undefined;
    });
    hits.sort((a, b) => b.score - a.score);
  });
  return pages.sort((a, b) => b[0].score - a[0].score);
}

const SETUP = 0;
const QUERY = 2;
const RESULT = 3;

// docs/theme/main.html loads this before the theme makes its worker, so our listener gets each result first.
window.Worker = class extends Worker {
  #docs;
  #sections;
  #query;

  constructor(...args) {
    super(...args);
    this.addEventListener("message", ({ data: { type, data } }) => {
      if (type !== RESULT || !data.items.length) return;
      this.#sections ??= new Map(this.#docs.map((doc) => [doc.location, sectionOf(doc)])); // too slow for each page load
      data.items = ranked(data.items, this.#query, this.#sections);
    });
  }

  postMessage({ type, data }) {
    if (type === SETUP) this.#docs = data.docs;
    if (type === QUERY) this.#query = data;
    super.postMessage({ type, data: type === QUERY ? widened(data) : data });
  }
};
