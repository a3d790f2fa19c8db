// A service that detects the language of source code and highlights its syntax.
const express = require("express");
const highlighter = require("highlight.js");

const app = require("./instrumented")();

app.post("/highlight", express.text({ limit: "1mb" }), (request, response) => {
  response.send(highlighter.highlightAuto(request.body, ["python", "ruby"]).value);
});

app.listen(process.env.PORT, "127.0.0.1");
