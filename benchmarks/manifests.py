"""`python -m benchmarks.manifests`: the time of `dsim fit` for a folder of 300 manifests, as a whole command."""

from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.fit import measured

WORKLOAD = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME, namespace: shop}
spec:
  replicas: 3
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      terminationGracePeriodSeconds: 20
      containers:
        - name: server
          image: shop/NAME:1.0
          env: [CALLS]
          resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: 500m, memory: 128Mi}}
          readinessProbe: {httpGet: {path: /ready, port: 80}, periodSeconds: 5}
          livenessProbe: {httpGet: {path: /live, port: 80}}
"""
SERVICE = """\
apiVersion: v1
kind: Service
metadata: {name: NAME, namespace: shop}
spec: {selector: {app: NAME}, ports: [{port: 80}]}
"""
SCALER = """\
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: NAME, namespace: shop}
spec: {scaleTargetRef: {kind: Deployment, name: NAME}, minReplicas: 3, maxReplicas: 6}
"""


def write(folder: Path, services: int, *, is_split: bool) -> None:
    """A tree of services. Each has one file, or one for each of its three objects."""
    folder.mkdir()
    for n in range(services):
        callees = range(3 * n + 1, min(3 * n + 4, services))
        calls = ", ".join(f"{{name: S{to}_ADDR, value: 's{to}:80'}}" for to in callees)
        texts = [text.replace("NAME", f"s{n}").replace("CALLS", calls) for text in (WORKLOAD, SERVICE, SCALER)]
        for number, text in enumerate(texts if is_split else ["---\n".join(texts[:2])]):
            (folder / f"s{n}-{number}.yaml").write_text(text)


def main() -> None:
    with TemporaryDirectory() as name:
        for services in (100, 300):
            folder = Path(name) / str(services)
            write(folder, services, is_split=services < 300)
            time_s, memory = measured("-m", "sim", "fit", folder, "--out", f"{folder}.yaml")
            print(f"300 files of {services} workloads: {time_s:.1f} s, {memory:.0f} MB")


if __name__ == "__main__":
    main()
