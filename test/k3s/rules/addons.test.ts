import { describe, expect, it } from 'vitest';
import { disabledComponents, isPackaged, manifestProblem } from '../../../src/k3s/rules/addons.ts';

const told = (files: readonly string[], disabled: readonly string[] = []): string =>
  manifestProblem(files, new Set(disabled))?.message ?? 'fine';

describe('names of manifests', () => {
  it.each<[string, readonly string[], readonly string[], RegExp]>([
    ['names of their own', ['traefik-config.yaml', 'app.yaml', 'servicelb.yaml'], [], /^fine$/],
    ['another ending', ['traefik.yml'], [], /replace the packaged traefik/],
    ['more behind the first dot', ['coredns.custom.yaml'], [], /replace the packaged coredns/],
    ['one that k3s keeps in a folder', ['auth-reader.json'], [], /replace the packaged auth-reader/],
    ['the name of such a folder', ['metrics-server.yaml'], [], /^fine$/],
    [
      'what replaces a disabled one, called like it',
      ['metrics-server.yaml'],
      ['metrics-server'],
      /would delete/,
    ],
    ['the same, called otherwise', ['traefik.own.yaml'], ['traefik'], /^fine$/],
    ['a switch that k3s knows, no manifest', ['traefik.yaml.skip'], [], /^fine$/],
    [
      'equal names up to the first dot',
      ['app.a.yaml', 'x.yaml', 'app.b.yaml'],
      [],
      /^app\.a\.yaml and app\.b\.yaml/,
    ],
    ['equal names', ['app.yaml', 'app.yaml'], [], /two manifests are called app\.yaml/],
    ['capital letters', ['Traefik.yaml'], [], /never apply Traefik\.yaml/],
    ['an underscore', ['my_app.yaml'], [], /never apply my_app\.yaml/],
  ])('%s', (_what, files, disabled, because) => {
    expect(told(files, disabled)).toMatch(because);
  });

  it('are distinguished from those of k3s by the whole name', () => {
    expect(['traefik.yaml', 'traefik.yml', 'app.yaml'].map(isPackaged)).toEqual([true, false, false]);
  });
});

it('components are disabled by flags and config together', () => {
  const args = ['--disable', 'traefik', '--disable=coredns,ccm'];
  expect([...disabledComponents({ disable: ['servicelb'], 'disable+': 'runtimes' }, args)].sort()).toEqual([
    'ccm',
    'coredns',
    'runtimes',
    'servicelb',
    'traefik',
  ]);
  expect(disabledComponents({}, []).size).toBe(0);
});

it.each([
  ['v1.36.4+k3s1', undefined],
  ['v1.36', undefined],
  ['v1.37.0+k3s1', 'MANIFEST_NAME'],
  ['stable', 'MANIFEST_NAME'],
])('a manifest gateway-api-crd.yaml with k3s_version %s: %s', (version, code) => {
  expect(manifestProblem(['gateway-api-crd.yaml'], new Set(), version)?.code).toBe(code);
});
