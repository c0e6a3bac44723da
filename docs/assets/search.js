// Lets the search answer questions, such as "how to connect to rabbitmq", with the page that explains the subject.

/** Words that say nothing about a subject. The theme would look for all words that begin with them. */
const SMALL = /(?<![\w.+-])(?:a|an|and|are|can|do|does|for|from|how|i|in|is|it|my|of|on|or|the|to|what|when|with)(?![\w.+-])/gi;
const withoutSmall = (query) => query.replace(SMALL, " ").trim() || query;

/** The theme finds all words that begin with a term, so "scheduling" without its ending also finds "schedule". */
const ENDING = /(?<![\w.+-])([A-Z]?[a-z]{5,}?)(?:ations?|ions?|ized|ing|ies|ed|es|s|e|y)(?![\w.+-])/g;
const withoutEndings = (query) => query.replace(ENDING, "$1");

/** Pages that explain a subject come before those that list names, texts and figures. */
const LISTS = /^(reference|guarantees|listings|operations\/command-line|start\/comparison)\//;
const weighed = (doc) => (LISTS.test(doc.location) ? { ...doc, boost: 0.3 } : doc);

const SETUP = 0;
const QUERY = 2;
const post = Worker.prototype.postMessage;
Worker.prototype.postMessage = function (message, ...others) {
  const { type, data } = message;
  if (type === SETUP) message = { type, data: { ...data, docs: data.docs.map(weighed) } };
  if (type === QUERY && data.trim()) message = { type, data: withoutEndings(withoutSmall(data)) };
  return post.call(this, message, ...others);
};
