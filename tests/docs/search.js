// Searches the built site with its own worker: `node search.js SITE`, queries on standard input, one a line of JSON.
// Prints the place of the best section for each.

const fs = require("fs");
const path = require("path");
const vm = require("vm");

const site = process.argv[2];
const read = (...names) => fs.readFileSync(path.join(site, ...names), "utf8");
const scripts = path.join("assets", "javascripts", "workers");
const script = fs.readdirSync(path.join(site, scripts)).find((name) => /^search.*\.js$/.test(name));

let worker;
const inside = {
  addEventListener: (_, listener) => (inside.listener = listener),
  postMessage: (data) => worker.dispatchEvent(new MessageEvent("message", { data })),
  console,
};
inside.self = inside;
vm.runInNewContext(read(scripts, script), inside);

class Worker extends EventTarget {
  postMessage(data) {
    inside.listener({ data });
  }
}
const window = {};
vm.runInNewContext(read("assets", "search.js"), { Worker, window });
worker = new window.Worker();

const ask = (message) =>
  new Promise((resolve) => {
    worker.addEventListener("message", ({ data }) => resolve(data), { once: true });
    worker.postMessage(message);
  });

async function main() {
  await ask({ type: 0, data: { ...JSON.parse(read("search", "search_index.json")), options: {} } });
  for (const query of JSON.parse(fs.readFileSync(0, "utf8"))) {
    const pages = (await ask({ type: 2, data: query })).data.items;
    const [found = []] = pages;
    console.log((found.find(({ location }) => location.includes("#")) ?? found[0])?.location ?? "");
  }
}

main();
