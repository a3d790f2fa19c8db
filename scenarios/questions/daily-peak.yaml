# yaml-language-server: $schema=../schema.json
scenario: daily-peak
title: Autoscaling, or a fixed size for the daily peak?
question: >-
  A service turns reports into PDF files. A file takes 200 ms of CPU. At night 3 users a second want one, at noon 21.
  How many instances should run: enough for noon, enough for the mean, or as many as an autoscaler chooses?
predict: >-
  Noon needs 21/s · 200 ms = 4.2 cores. At 60 % utilization that is 7 instances, or 168 instance-hours a day. How many
  of them does the autoscaler save, and what does it cost the users?
look_at: >-
  The instance-hours, and the availability. The autoscaler keeps every hour as busy as noon, so a few more responses are
  late. With enough instances for the mean, the morning's backlog lasts until the afternoon.
run: {duration: 24h, warmup: 0s, window: 10min, replications: 3}
services:
  pdf: {instances: 7, cpu: exponential(200ms), start: {boot: 40s}, drain: 30s}
traffic:
  users:
    to: pdf
    arrivals: {diurnal: {mean: 12/s, amplitude: 75%, period: 24h, phase: 75%}}
    slo: {latency: 1500ms}
variants:
  peak: {}
  mean: {services: {pdf: {instances: 4}}}
  # Without min, the service would also keep the two instances with which it starts.
  autoscaled: {services: {pdf: {instances: 2, autoscale: {kubernetes@1.35: {min: 2, max: 12, cpu: 60%}}}}}
expect:
  - {variant: autoscaled, that: instance_hours < 75% of peak and availability > 98%}
  - {variant: mean, that: availability < 70%}
play:
  services.pdf.instances: 2..12
  run.load: 50%..200%
