// Create an Express application that serves prom-client's default metrics and a histogram of its requests.
const express = require("express");
const client = require("prom-client");

module.exports = function instrumentedApp() {
  client.collectDefaultMetrics();
  const durations = new client.Histogram({
    name: "http_request_duration_seconds",
    help: "Duration of HTTP requests.",
    labelNames: ["method", "route", "status_code"],
  });
  const app = express();
  app.use((request, response, next) => {
    const stop = durations.startTimer();
    response.on("finish", () =>
      stop({ method: request.method, route: request.route?.path ?? "unmatched", status_code: response.statusCode }),
    );
    next();
  });
  app.get("/metrics", async (request, response) => response.type("text/plain").send(await client.register.metrics()));
  return app;
};
