// A wiki that keeps Markdown in Redis and renders it for each request.
const Redis = require("ioredis");
const markdown = require("markdown-it")({ linkify: true, typographer: true });

const PAGES = 200;
const app = require("./instrumented")();
const redis = new Redis(process.env.REDIS_URL);

function pageText(id) {
  const words = (seed) => Array.from({ length: 40 }, (_, i) => `word${(seed * 31 + i * i) % 997}`).join(" ");
  const section = (n) =>
    `## Section ${n}\n\n${words(id + n)} *see* [page ${n}](/pages/${n}) -- "quoted" \`code\`.\n\n` +
    `- ${words(n)}\n- **${words(id)}**\n\n| key | value |\n| --- | --- |\n| ${id} | ${n} |\n`;
  return Array.from({ length: 100 + ((id * 37) % 180) }, (_, n) => section(n)).join("\n");
}

const keys = (first, count) => Array.from({ length: count }, (_, i) => `page:${(Number(first) + i) % PAGES}`);

app.get("/pages/:id", async (request, response) => {
  response.send(markdown.render(await redis.get(keys(request.params.id, 1)[0])));
});

app.get("/previews/:id", async (request, response) => {
  response.send(markdown.render(await redis.getrange(keys(request.params.id, 1)[0], 0, 16000)));
});

app.get("/books/:id", async (request, response) => {
  const chapters = await redis.mget(keys(request.params.id, 4));
  response.send(chapters.map((text) => markdown.render(text)).join("<hr>"));
});

redis
  .mset(Object.fromEntries(keys(0, PAGES).map((key, id) => [key, pageText(id)])))
  .then(() => app.listen(process.env.PORT, "127.0.0.1"));
