import { describe, expect, it } from 'vitest';
import { splitWords } from '../../../src/core/words.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { settingProblems, type WrittenForK3s } from '../../../src/k3s/settings/check-settings.ts';

/** Each fault as `setting because | fix`; those that k3s starts with begin with `warning`. */
function found(part: Partial<WrittenForK3s>, version = 'v1.36.3+k3s1'): readonly string[] {
  const written = { role: 'server', args: [], config: undefined, registries: undefined, ...part } as const;
  return settingProblems(written, mustParseVersion(version)).map(
    ({ setting, because, fix, isFatal }) => `${isFatal ? '' : 'warning '}${setting} ${because} | ${fix}`,
  );
}

const ofArgs = (line: string, version?: string) => found({ args: splitWords(line, 'sh') ?? [] }, version);
const ofConfig = (config: string, version?: string) => found({ config }, version);
const ofRegistries = (registries: string) => found({ registries });

describe('arguments that k3s reads in another way than they were meant', () => {
  it.each<[string, RegExp]>([
    [
      '--tls-san a.example.org b.example.org --debug',
      /^b\.example\.org is neither.*: --debug \| Repeat the flag: --tls-san b/,
    ],
    ['server --disable traefik', /^server .* \| Remove it: fleet adds the subcommand/],
    ['--flannel-backend host-gw K3S_DEBUG=true --selinux', /^K3S_DEBUG=true is neither.*--selinux/],
    ['--secrets-encryption true --selinux', /^true is not read.*--selinux \| Write --secrets-encryption\.$/],
    ['--cluster-init false', /^false is not read.* \| Write --cluster-init=false\.$/],
    ['--selinux=true yes', /^yes is neither a flag/],
    [
      "'--disable local-storage'",
      /^--disable local-storage is one word.* \| Write --disable local-storage without/,
    ],
    ["'--tls-san=a --tls-san=b'", /^--tls-san has another flag in its value/],
    [
      '--flannel-backend = host-gw',
      /^--flannel-backend has a space next to "=" \| Write --flannel-backend=host-gw/,
    ],
    ['--node-ip =10.0.0.1', /Write --node-ip=10\.0\.0\.1 without spaces/],
    ['--node-ip= 10.0.0.1', /has a space after "=" \| Write --node-ip=10\.0\.0\.1/],
    ['--selinux --node-name', /^--node-name has no value \| /],
    ['--node-name --selinux', /^--node-name has no value: k3s reads --selinux as the value/],
    ['--kubelet-arg --disable=traefik', /^--kubelet-arg has no value: k3s reads --disable/],
    ['---debug', /^---debug has too many dashes \| Write --debug/],
    ['–-debug', /typographic dash \(–, U\+2013\).* \| Write --debug/],
    ['--tls‑san=a', /typographic dash \(‑, U\+2011\).* \| Write --tls-san/],
    ['--disable\u00a0traefik', /no-break space \(U\+00A0\).* \| Write --disable traefik/],
    ['--node-label=„a=b“', /typographic quote/],
  ])('%s', (line, problem) => {
    expect(ofArgs(line)).toEqual([expect.stringMatching(problem)]);
  });

  it('are only a warning where k3s does the same', () => {
    expect(ofArgs('--selinux --secrets-encryption true')).toEqual([expect.stringMatching(/^warning true/)]);
  });

  it('are shown without secrets', () => {
    expect(ofArgs('--token hunter2 hunter3 --agent-token hunter4').join()).not.toContain('hunter');
    expect(ofArgs('--token –hunter2 --etcd-s3-secret-key "hunter3 --x" --debug')).toEqual([]);
  });
});

describe('values that a release does not take', () => {
  it.each<[string, RegExp]>([
    ['--flannel-backend=ipsec', /ipsec was removed in v1\.27 \| Write wireguard-native/],
    ['--flannel-backend=vxlam', /is not one of vxlan.* \| Did you mean vxlan/],
    ['--egress-selector-mode=off', /is not one of agent, cluster, pod, disabled/],
    ['--selinux=yes', /must be true or false/],
    ['--https-listen-port=70000', /must be a port/],
    ['--with-node-id', /so fleet could not find the node \| Set node-name/],
    ['--v=debug', /must be a whole number/],
    ['--etcd-s3-timeout=5', /must be a duration with a unit/],
    ['--write-kubeconfig-mode=u=rw', /not an octal file mode/],
    ['--disable=treafik', /Did you mean traefik/],
    ['--disable=kube-proxy', /Use the setting disable-kube-proxy/],
    ['--disable="traefik servicelb"', /Write traefik,servicelb/],
    ['--server=10.0.0.1:6443', /begins with https/],
    ['--node-ip="10.0.0.1, 10.0.0.2"', /must be IP addresses/],
    ['--system-default-registry=https://r.example.org', /Write r\.example\.org/],
    ['--kube-proxy-arg=proxy-mode:ipvs', /is not of the form name=value \| Write proxy-mode=ipvs/],
    ['--kubelet-arg="max-pods 200"', /Write max-pods=200/],
    ['--kubelet-arg=max-pods', /has no value: k3s would make it max-pods=true/],
    ['--kubelet-arg=container-log-max-size=10MB', /needs a size.*10Mi/],
    ['--kubelet-arg=node-status-update-frequency=10', /needs a duration with a unit/],
    ['--kubelet-arg=eviction-hard=memory.available=1Gi', /memory\.available<100Mi/],
    ['--kubelet-arg=kube-reserved=cpu=200mc', /needs a list of resource=amount/],
    ['--kube-apiserver-arg=feature-gates=Some', /Name=true/],
    ['--etcd-arg=quota-backend-bytes=8GB', /needs a whole number/],
    ['--node-label=disk:ssd', /Write disk=ssd/],
    ['--node-label=node-role.kubernetes.io/worker=true', /refused by the kubelet.*node_labels/],
    ['--node-label=a.k8s.io/b=c', /refused by the kubelet/],
    [`--node-label=a=${'b'.repeat(64)}`, /is not a label/],
    ['--node-taint=a=b:noexecute', /Did you mean a=b:NoExecute/],
    ['--node-taint=a=b', /Write for example a=b:NoSchedule/],
  ])('%s', (line, problem) => {
    expect(ofArgs(line)).toEqual([expect.stringMatching(problem)]);
  });

  it.each([
    '--flannel-backend=wireguard-native --disable traefik,local-storage --disable=servicelb',
    '--node-label=node.kubernetes.io/pool=a --node-label topology.kubernetes.io/zone=b,c=d --node-label lonely --node-label empty=',
    '--node-taint=a:NoSchedule --node-taint a=b:PreferNoSchedule,c=:NoExecute',
    '--kubelet-arg --max-pods=9 --kubelet-arg=fail-swap-on --kubelet-arg=eviction-hard=imagefs.available<15%,memory.available<1.5Gi',
    '--kube-apiserver-arg=admission-control-config-file=/etc/x --kube-apiserver-arg=v=4 --kube-controller-manager-arg=bind-address=0.0.0.0',
    '--write-kubeconfig-mode 0644 --etcd-s3-timeout=1m30s --https-listen-port=0x192B --tls-san-security=F -v 3',
    '--vpn-auth="name=tailscale,joinKey=x,extraArgs=--accept-routes --ssh"',
  ])('not: %s', (line) => {
    expect(ofArgs(line)).toEqual([]);
  });

  it('depend on the release', () => {
    expect(ofArgs('--flannel-backend=wireguard', 'v1.25.9+k3s1')).toEqual([]);
    expect(ofArgs('--flannel-backend=something-new', 'v1.99.0+k3s1')).toEqual([
      expect.stringMatching(/^warning /),
    ]);
  });
});

describe('a config file with a wrong', () => {
  it.each<[string, string, RegExp]>([
    ['repetition', 'kubelet-arg: root-dir=/a\nkubelet-arg: max-pods=5\n', /^kubelet-arg is set twice/],
    ['repetition under a short name', 'data-dir: /a\nd: /b\n', /^d is set twice/],
    ['mapping', 'kubelet-arg:\n  max-pods: 200\n', /Write kubelet-arg: \[max-pods=200\]/],
    ['mapping in a list', 'node-label:\n- disk: ssd\n- a=b\n', /Write node-label: \[disk=ssd, a=b\]/],
    ['list in a list', 'tls-san:\n- [a, b]\n', /has a list inside its list/],
    ['empty switch', 'selinux:\n', /must be true or false/],
    ['text for a switch', 'cluster-init: "yes"\n', /must be true or false/],
    ['long number', 'token: 12345678901234567890123\n', /Write it in quotes/],
    ['backend', 'flannel-backend: wireguard\n', /removed in v1\.26/],
    ['mode', 'write-kubeconfig-mode: 0644\n', /^warning .*: 420 is how YAML reads 0644/],
    ['schedule', 'etcd-snapshot-schedule-cron: daily\n', /^warning .*no snapshots/],
  ])('%s', (_what, text, problem) => {
    expect(ofConfig(text)).toEqual([expect.stringMatching(problem)]);
  });

  it('nothing is found in what k3s reads as meant', () => {
    const text = `cluster-init: yes
write-kubeconfig-mode: "0644"
tls-san: [a]
tls-san+: b
tls-san+: c
etcd-snapshot-schedule-cron: "@every 6h"
debug: off
`;
    expect(ofConfig(text)).toEqual([]);
    expect(ofConfig('')).toEqual([]);
  });
});

describe('registries with a wrong shape', () => {
  it.each<[string, RegExp]>([
    ['mirrors:\n  r.example.com"\n    - https://r.example.com/v2\n', /^mirrors must be a mapping/],
    ['mirrors: [docker.io]\n', /^mirrors must be a mapping/],
    ['mirrors:\n  docker.io:\n    endpoint: https://a\n', /^mirrors\.docker\.io\.endpoint must be a list/],
    ['mirrors:\n  docker.io:\n    endpoint: [{url: https://a}]\n', /endpoint must be a string/],
    ['mirrors:\n  docker.io:\n    endpoints: [https://a]\n', /endpoints is unknown.*Did you mean endpoint/],
    ['mirrors:\n  docker.io:\n  - https://a\n', /^mirrors\.docker\.io must be a mapping/],
    ['mirrors:\n  a:\n    rewrite: ["^a"]\n', /rewrite must be a mapping/],
    ['mirror:\n  a:\n', /Did you mean mirrors/],
    ['configs:\n  r:\n    auth: user:hunter2\n', /^configs\.r\.auth must be a mapping/],
    ['configs:\n  r:\n    tls: {insecure_skip_verify: "true"}\n', /without quotes/],
    ['configs:\n  r:\n    something: 1\n', /^warning .*something is unknown/],
    ['- mirrors\n', /must be a mapping/],
  ])('%j', (text, problem) => {
    expect(ofRegistries(text)).toEqual([expect.stringMatching(problem)]);
    expect(ofRegistries(text).join()).not.toContain('hunter2');
  });
});

describe('an entry of configs', () => {
  const ca = '{tls: {ca_file: /ca.crt}}';
  const login = '{auth: {username: me, password: hunter2}}';
  const registries = (mirror: string, endpoints: string, configs: string): readonly string[] =>
    ofRegistries(`mirrors:\n  "${mirror}": {endpoint: [${endpoints}]}\nconfigs: {${configs}}\n`);

  it.each([
    ['r.lan', 'https://10.0.0.9:5000', `r.lan: ${ca}`, '10.0.0.9:5000'],
    ['r.lan', 'http://10.0.0.9:5000/v2', `r.lan: ${login}`, '10.0.0.9:5000'],
    ['r.lan', '10.0.0.9:5000', `r.lan: ${login}, "10.0.0.9:5000": ${ca}`, '10.0.0.9:5000'],
    ['docker.io', 'https://r.lan:5000', `r.lan: ${ca}`, 'r.lan:5000'],
    ['docker.io', 'https://r.lan', `"https://r.lan": ${ca}`, 'r.lan'],
    ['docker.io', 'https://me:hunter2@r.lan', `docker.io: ${ca}`, 'r.lan'],
    ['*', 'https://r.lan', `"*": ${ca}`, 'r.lan'],
  ])('does not apply to the mirror %s at %s: %s', (mirror, endpoints, configs, key) => {
    const found = registries(mirror, endpoints, configs);
    expect(found).toEqual([expect.stringMatching(/^warning configs\..* does not apply to the endpoint/)]);
    expect(found[0]).toContain(`Its key must be "${key}"`);
    expect(found[0]).not.toContain('hunter2');
  });

  it.each([
    ['r.lan', 'https://10.0.0.9:5000', `"10.0.0.9:5000": ${ca}`],
    ['r.lan', 'https://10.0.0.9:5000', `r.lan: ${ca}, "10.0.0.9:5000": ${ca}`],
    ['r.lan', 'https://cache.lan, https://r.lan', `r.lan: ${login}`],
    ['r.lan', 'http://10.0.0.9:5000, localhost:5000', `r.lan: ${ca}`],
    ['docker.io', 'https://cache.lan', `docker.io: ${login}`],
    ['docker.io', 'https://cache.lan', `other.lan: ${ca}`],
  ])('fits the mirror %s at %s: %s', (mirror, endpoints, configs) => {
    expect(registries(mirror, endpoints, configs)).toEqual([]);
  });
});

describe.each(['v1.36.40+k3s1', 'v1.37.40+k3s1', 'v1.99.0+k3s1'])(
  '%s, which is newer than fleet knows,',
  (version) => {
    it.each([
      '--brand-new=1',
      '--brand-new 1',
      '--brand-new',
      '--brand-new --disable traefik',
      '--etcd-snapshot-size=1',
      '--flannel-backend=geneve',
      '--disable=snapshot-controller',
    ])('may have %s', (args) => {
      expect(ofArgs(args, version)).toEqual([expect.stringMatching(/^warning .* could not be checked/)]);
    });

    it.each([
      '--tls-sans=a',
      '--flannel-backend=hostgw',
      '--flannel-backend=ipsec',
      '--disable=gateway-api-crds',
      '--no-deploy=traefik',
      '--kubelet-arg=feature-gates=KMSv2=true',
      '--kubelet-arg=feature-gates=NodeSwap=false',
    ])('does not have %s', (args) => {
      expect(ofArgs(args, version)).toEqual([expect.stringMatching(/^--/)]);
    });

    it.each(['--node-ip x', '-i x'])('reads %s after an unknown switch', (flag) => {
      expect(ofArgs(`--brand-new ${flag}`, version)[1]).toContain('must be IP addresses');
    });
  },
);

it.each([
  ['--disable=gateway-api-crd', 'v1.36.3', /^$/],
  ['--disable=gateway-api-crd', 'v1.37.0', /^$/],
  ['--brand-new', 'v1.37.1', /^--brand-new is not a setting/],
  ['--etcd-snapshot-restrictions=all', 'v1.37.1', /^--.* is not in v1.37.1/],
  ['--etcd-snapshot-restrictions=all', 'v1.37.2', /^$/],
  ['--write-kubeconfig-name=a', 'v1.36.40', /^warning/],
])('%s in %s', (args, version, expected) => {
  expect(ofArgs(args, `${version}+k3s1`).join()).toMatch(expected);
});
