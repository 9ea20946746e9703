import { describe, expect, it } from 'vitest';
import { configOf } from '../../../src/k3s/rules/config-text.ts';
import {
  fetchedSettingsOf,
  podTrafficCuts,
  settingChanges,
} from '../../../src/k3s/settings/fetched-settings.ts';

const of = (config: string, args: readonly string[] = [], env: Readonly<Record<string, string>> = {}) =>
  fetchedSettingsOf({ args, env: new Map(Object.entries(env)), configs: [configOf(config)] });
const changed = (after: ReturnType<typeof of>, before = of('')): readonly string[] =>
  settingChanges(before, after).map(({ setting }) => setting);

describe('the settings that agents fetch', () => {
  it.each([
    ['flannel-backend: host-gw', ['flannel-backend']],
    ['disable-kube-proxy: true', ['disable-kube-proxy']],
    ['service-node-port-range: 80-32767', ['service-node-port-range']],
    ['https-listen-port: 7443', ['https-listen-port', 'supervisor-port']],
    ['kube-apiserver-arg: [v=2, --tls-min-version=VersionTLS13]', ['tls-min-version']],
    ['kube-apiserver-arg: tls-cipher-suites=TLS_AES_128_GCM_SHA256', ['tls-cipher-suites']],
    ['kube-apiserver-arg: [v=2, tls-min-version=VersionTLS12]\ndisable: traefik\ntls-san: a', []],
    ['flannel-backend: vxlan\negress-selector-mode: agent\nembedded-registry: false\nsupervisor-port: 0', []],
  ])('change with %j: %j', (config, names) => {
    expect(changed(of(config))).toEqual(names);
  });

  it('are the same in a file, in flags and in the environment', () => {
    const file = of('flannel-external-ip: true\nsystem-default-registry: r.lan');
    expect(
      changed(of('', ['--flannel-external-ip'], { K3S_SYSTEM_DEFAULT_REGISTRY: 'r.lan' }), file),
    ).toEqual([]);
  });

  it('cut pod traffic only if flannel is affected', () => {
    const after = of('flannel-backend: host-gw\nflannel-external-ip: true\nsupervisor-metrics: true');
    expect(podTrafficCuts(settingChanges(of(''), after)).map(({ subject }) => subject.values)).toEqual([
      ['flannel-external-ip', 'true'],
      ['flannel-backend', 'host-gw'],
    ]);
  });
});
