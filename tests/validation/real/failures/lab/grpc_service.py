"""`serve`, or `call POLICY ADDRESS…`: a gRPC server in Python, or its caller, which talks like that of service.go."""

import json
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc


def serve():
    def answer(request, _context):
        time.sleep(0.02)
        return request

    server = grpc.server(ThreadPoolExecutor(32), options=[("grpc.http2.min_ping_interval_without_data_ms", 1000)])
    methods = {"Echo": grpc.unary_unary_rpc_method_handler(answer)}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("lab", methods)])
    server.add_insecure_port("0.0.0.0:80")
    server.start()
    server.wait_for_termination()


def call(policy, addresses):
    options = {"grpc.lb_policy_name": policy, "grpc.keepalive_time_ms": 10_000, "grpc.keepalive_timeout_ms": 5000}
    echo = grpc.insecure_channel("ipv4:" + ",".join(addresses), options.items()).unary_unary("/lab/Echo")
    print("ready", flush=True)
    plan, rows = json.load(sys.stdin), []

    def send(start_s):
        try:
            succeeded = bool(echo(b"x" * 800, timeout=1))
        except grpc.RpcError:
            succeeded = False
        rows.append([start_s, time.time() - plan["Zero"] - start_s, succeeded])

    for start_s in plan["Starts"]:
        time.sleep(max(0, plan["Zero"] + start_s - time.time()))
        threading.Thread(target=send, args=[start_s]).start()
    time.sleep(1.5)
    print(json.dumps(rows))


if __name__ == "__main__":
    serve() if sys.argv[1] == "serve" else call(sys.argv[2], sys.argv[3:])
