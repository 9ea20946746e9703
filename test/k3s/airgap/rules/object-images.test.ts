import { describe, expect, it } from 'vitest';
import { imagesOf, objectsIn } from '../../../../src/k3s/airgap/rules/object-images.ts';

const found = (manifest: string): Readonly<Record<string, boolean>> =>
  Object.fromEntries(imagesOf(objectsIn(manifest)).map(({ name, isSure }) => [name, isSure]));

const pod = (container: string): string => `
apiVersion: apps/v1
kind: Deployment
spec:
  template:
    spec:
      initContainers: [{name: first, image: "busybox:1.36"}]
      containers:
        - name: app
${container.replace(/^/gm, '          ')}
`;

describe('the images that objects ask for', () => {
  it('are those of all containers, volumes and custom resources', () => {
    const manifest = `${pod('image: registry.example.org:5000/shop/web@sha256:'.concat('a'.repeat(64)))}
      volumes:
        - image: {reference: quay.io/shop/data:3}
---
kind: Prometheus
spec: {image: quay.io/prometheus/prometheus:v3.8.0, replicas: 2}
---
kind: CronJob
spec: {jobTemplate: {spec: {template: {spec: {containers: [{image: shop/backup}]}}}}}
`;
    expect(found(manifest)).toEqual({
      'docker.io/library/busybox:1.36': true,
      [`registry.example.org:5000/shop/web@sha256:${'a'.repeat(64)}`]: true,
      'quay.io/shop/data:3': true,
      'quay.io/prometheus/prometheus:v3.8.0': true,
      'docker.io/shop/backup:latest': true,
    });
  });

  it('are also those that arguments and environment variables name for operators', () => {
    const container = `image: quay.io/jetstack/cert-manager-controller:v1.19.1
command: [manager, --engine-image, longhornio/longhorn-engine:v1.10.1, --image-pull-policy=IfNotPresent]
args:
  - --acme-http01-solver-image=quay.io/jetstack/cert-manager-acmesolver:v1.19.1
  - --prometheus-config-reloader=quay.io/prometheus-operator/prometheus-config-reloader:v0.86.2
  - --leader-election-namespace=kube-system
  - --listen=0.0.0.0:9402
  - --webhook=https://hook.example.org/path:1
  - --alertmanager=monitoring/alertmanager:9093
env:
  - {name: CSI_ATTACHER_IMAGE, value: "longhornio/csi-attacher:v4.10.0"}
  - {name: IMAGE_REGISTRY, value: quay.io/shop}
  - {name: IMAGE_TAG, value: v1.2}
  - {name: DB_PASSWORD, value: "a.b/c:d"}
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}`;
    expect(found(pod(container))).toEqual({
      'docker.io/library/busybox:1.36': true,
      'docker.io/longhornio/csi-attacher:v4.10.0': true,
      'docker.io/longhornio/longhorn-engine:v1.10.1': true,
      'quay.io/jetstack/cert-manager-acmesolver:v1.19.1': true,
      'quay.io/jetstack/cert-manager-controller:v1.19.1': true,
      'quay.io/prometheus-operator/prometheus-config-reloader:v0.86.2': false,
    });
  });

  it('may be those of pods in a ConfigMap', () => {
    const manifest = `kind: ConfigMap
data:
  ROOK_CSI_CEPH_IMAGE: "quay.io/cephcsi/cephcsi:v3.15.0"
  helperPod.yaml: |-
    kind: Pod
    spec:
      containers:
      - image: "rancher/mirrored-library-busybox:1.37.0"
        imagePullPolicy: IfNotPresent
  values.json: |
    {
      "image": "{{ .Values.image }}",
      "level": "info:1"
    }
`;
    expect(found(manifest)).toEqual({
      'docker.io/rancher/mirrored-library-busybox:1.37.0': false,
      'quay.io/cephcsi/cephcsi:v3.15.0': false,
    });
  });

  it('may be in parts, in the values of a chart of k3s', () => {
    const manifest = `kind: HelmChartConfig
spec:
  valuesContent: |
    image: {registry: ghcr.io, repository: shop/traefik, tag: "3.8"}
    other: {image: {repository: shop/other}}
  values: {sidecar: {image: {repository: shop/proxy, tag: 2}}}
`;
    expect(found(manifest)).toEqual({ 'docker.io/shop/proxy:2': true, 'ghcr.io/shop/traefik:3.8': true });
  });

  it('are found in lists and JSON, and not in secrets, definitions and invalid documents', () => {
    const manifest = `${JSON.stringify({ kind: 'List', items: [{ kind: 'Pod', spec: { containers: [{ image: 'a:1' }] } }] })}
--- # the next one
kind: Secret
stringData: {image: "b:1"}
---
kind: CustomResourceDefinition
spec: {image: "c:1"}
---
image: [d:1
---
kind: Pod
spec: {containers: [{image: auto}, {image: "Not Valid"}]}
`;
    expect(found(manifest)).toEqual({ 'docker.io/library/a:1': true });
  });
});
