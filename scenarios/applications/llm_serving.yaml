# yaml-language-server: $schema=../schema.json
scenario: llm_serving
title: Routing LLM requests by prefix or by load
question: >-
  Four GPUs answer questions about 40 documents, and each prompt begins with its document. Should a request go to the GPU
  with the fewest requests, or to the one that has its document in the KV cache?
predict: >-
  A GPU's KV cache holds about ten documents. How often does a request find its own there, if it ignores them? And what
  happens to the GPU with the most popular one?
look_at: >-
  TODO

run: {duration: 50s, warmup: 15s, replications: 3}
services:
  gpu: {instances: 4, process: llm_engine}
traffic:
  users:
    to: gpu.generate
    arrivals: poisson(8/s)
    key: {zipf: {keys: 40, exponent: 0.8}}
    fields:
      shared: 3000
      prompt: {lognormal: {mean: 200, cv: 1}}
      output: {lognormal: {mean: 100, cv: 0.7}}
    balance: least_outstanding

variants:
  by_load: {}
  by_prefix: {traffic: {users: {balance: maglev}}}
  by_prefix_bounded: {traffic: {users: {balance: {maglev: {balance_factor: 150%}}}}}

judge_by: first_token
expect:
  - {variant: by_prefix, that: prefix_hits > 70%}
