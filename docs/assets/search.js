// Lets the search answer questions, such as "how to connect to rabbitmq", with the page that explains the subject.
// The theme's worker finds the sections that have any word of a query. This script puts them in order, because the
// theme lets any word in a heading beat a rare word in the text, and the API beat the guides.

/** Words that say nothing about a subject. The theme would look for all words that begin with them. */
const SMALL = /(?<![\w.+-])(?:a|an|and|are|as|be|by|can|do|does|for|from|how|i|in|is|it|my|of|on|or|the|to|what|when|with)(?![\w.+-])/gi;
const withoutSmall = (text) => text.replace(SMALL, " ").trim() || text;

/** The theme finds all words that begin with a term, so "scheduling" without its ending also finds "schedule". */
const ENDINGS = /\b([a-z]{4,}?)(?:abilit|able|at(?=e|i|or)|i[sz](?=e|a|ing)|ion|ment|ing|ie[sd]|e[dr]|or|e|y|(?<!s)s)+\b/g;
const SHORT_PLURAL = /\b([a-z]{2}[a-rt-z])s\b/g;
const DOUBLED = /\b([a-z]{2,}([glnp]))\2\b/g;
const withoutEndings = (text) => text.toLowerCase().replace(SHORT_PLURAL, "$1").replace(ENDINGS, "$1").replace(DOUBLED, "$1");

/** The theme wants all words of a text. It gets a query for any of their stems instead, unless the text has quotes. */
function widened(text) {
  if (text.includes('"')) return text;
  const operands = wordsOf(text).map(({ full, stem }) => ({
    type: "value",
    data: { field: "*", value: { type: "prefix", data: stem }, range: { start: 0, end: full.length } },
  }));
  return operands.length ? { type: "operator", data: { operator: "or", operands } } : text;
}

function wordsOf(html) {
  const text = withoutSmall(html.replace(/<[^>]*>|&\w+;/g, " ")).toLowerCase();
  return (text.match(/\w+/g) ?? []).map((full) => ({ full, stem: withoutEndings(full) }));
}

/** The theme gives each location as a whole address, which begins with this one. */
const SITE = new URL("..", document.currentScript.src).href;

/** The names of a section are the parts of its heading, and its other names from `docs/other_names.toml`. */
function sectionOf({ location, title, names: otherNames = [], text }) {
  const names = [...title.split(/[:(,]| and /), ...otherNames].map(wordsOf);
  const ownText = text.split("<p>Other names: ")[0];
  const place = new URL(location, SITE).href.slice(SITE.length);
  return { location: place, names: names.filter((name) => name.length), text: wordsOf(ownText) };
}

const LISTS = /^(reference|listings)\//;
const SURVEYS = /^(moving|tutorial|start\/comparison|operations\/(command-line|dead-letters|explain|troubleshooting|upgrading))\//;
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

/** The theme also finds misspelt words, which get no points here. With these points, their guides still come first. */
const BASE_POINTS = 0.01;
/** Each further section of a page counts less, so that one page does not fill the list. */
const NEXT_SECTION_FACTOR = 0.7;

/** Orders the hits. A rare word counts more, and so does a word that the whole page is about. */
function ranked(hits, query, sectionAt, sectionCount) {
  const words = wordsOf(query);
  const found = hits.map((hit) => {
    const section = sectionAt(hit.id);
    return { hit, location: section.location, strengths: strengths(words, section) };
  });
  const counts = words.map((_, w) => found.filter((each) => each.strengths[w]).length);
  const rarity = counts.map((count) => Math.sqrt(Math.log(1 + sectionCount / (1 + count))));
  const byScore = (a, b) => b.score - a.score;
  for (const page of Map.groupBy(found, ({ location }) => location.split("#")[0]).values()) {
    const ofPage = words.map((_, w) => Math.log(1 + sum(page.map((each) => each.strengths[w]))));
    for (const each of page) {
      const points = BASE_POINTS + sum(each.strengths.map((own, w) => rarity[w] * (own + 0.6 * ofPage[w])));
      const isTop = !each.location.includes("#");
      each.score = points * weightOf(each.location, query) * (isTop ? 1.2 : 1);
    }
    page.sort(byScore).forEach((each, place) => (each.score *= NEXT_SECTION_FACTOR ** place));
  }
  return found.sort(byScore).map(({ hit }) => hit);
}

const SETUP = 0;
const QUERY = 2;
const RESULT = 3;
const HITS_PER_PAGE = 10;

// docs/theme/main.html loads this before the theme makes its worker, so our listener gets each result first.
// The messages are not a documented interface of Zensical. tests/docs/test_pages.py tries them in a browser.
window.Worker = class extends Worker {
  #items;
  #sections = [];
  #hits = [];
  #firstHits;
  /** The query that the worker is answering, and the latest one of the reader. */
  #running;
  #latest;

  constructor(...args) {
    super(...args);
    this.addEventListener("message", (event) => {
      if (event.isTrusted && event.data.type === RESULT) this.#receive(event);
    });
  }

  postMessage(message) {
    const { type, data } = message;
    if (type === SETUP) this.#items = data.items;
    if (type !== QUERY) return super.postMessage(message);
    if (data.page) return queueMicrotask(() => this.#show(data.page.from));
    this.#latest = data;
    if (!this.#running) this.#ask(data);
  }

  #ask(query, page) {
    this.#running = query;
    if (!page) this.#firstHits = [];
    super.postMessage({ type: QUERY, data: { ...query, input: widened(query.input), page } });
  }

  /** The worker first answers with ten hits. Only a second request can ask for all the others. */
  #receive(event) {
    event.stopImmediatePropagation();
    const { items, pagination } = event.data.data;
    const query = this.#running;
    if (query !== this.#latest) return this.#ask(this.#latest);
    if (pagination.next) {
      this.#firstHits = items;
      return this.#ask(query, { ...pagination.next, size: pagination.total });
    }
    this.#running = undefined;
    const sectionAt = (id) => (this.#sections[id] ??= sectionOf(this.#items[id])); // All at once would be too slow.
    this.#hits = ranked([...this.#firstHits, ...items], query.input, sectionAt, this.#items.length);
    this.#show(0);
  }

  /** Gives the theme one page of the hits. It appends a page that has `prev` to those that it shows. */
  #show(from) {
    const [end, total] = [from + HITS_PER_PAGE, this.#hits.length];
    const pagination = { total, prev: from ? {} : undefined, next: end < total ? { from: end } : undefined };
    const data = { items: this.#hits.slice(from, end), pagination };
    this.dispatchEvent(new MessageEvent("message", { data: { type: RESULT, data } }));
  }
};
