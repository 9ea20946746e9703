import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { errorCodes } from '../../src/cli/error-catalogue.ts';
import { variableInfo } from '../../src/k3s/inventory/variables.ts';
import { explanations } from '../../src/k3s/preflight/all-checks.ts';
import { withVariants } from '../fleet/variants.ts';
import { fleet } from './run-fleet.ts';

test.each(['maintenance_window', 'pause_after', 'server_config_yaml', 'token'])(
  'the example of %s can be copied into an inventory',
  (name) => {
    const { code, out } = fleet(['explain', name]);
    expect(code).toBe(0);
    const [, example = ''] = out.split('  Example:\n');
    expect(parse(example)).toEqual({ [name]: variableInfo(name)?.example });
  },
);

test('a check has the same explanation as on the reference page', () => {
  const { code, out } = fleet(['explain', 'mtu']);
  expect(code).toBe(0);
  const mtu = explanations.get('mtu');
  for (const text of [mtu?.seen, mtu?.why, mtu?.fix]) expect(out.replace(/\s+/g, ' ')).toContain(text);
  expect(JSON.parse(fleet(['explain', 'mtu', '--output', 'json']).out)).toEqual({
    name: 'mtu',
    ...mtu,
  });
});

test('a misspelt check is corrected', () => {
  const { code, err } = fleet(['explain', 'path-mut']);
  expect(code).toBe(64);
  expect(err).toContain('fleet explain path-mtu');
});

test('the words that a variable takes beside true and false are named', () => {
  expect(fleet(['explain', 'drain']).out).toContain('(one of true, false, minor, servers, agents, all)');
});

for (const [names, options] of withVariants(
  ['rolled_back'],
  ['ROLLED_BACK', 'HOST_KEY_ACCEPTED', 'CONTEXT_TAKEN'],
))
  test.each(names)('%s has the texts of the reference page', options, (name) => {
    const known = errorCodes.find(({ code }) => code === name.toUpperCase());
    const { code, out } = fleet(['explain', name]);
    expect(code).toBe(0);
    const texts = [known?.meaning ?? [], known?.messages ?? [], known?.fixes ?? []].flat();
    expect(texts.length).toBeGreaterThan(1);
    for (const text of texts) expect(out.replace(/\s+/g, ' ')).toContain(text);
    expect(out.split('\n').filter((line) => line.length > 80)).toEqual([]);
    expect(JSON.parse(fleet(['explain', name, '-o', 'json']).out)).toEqual(known);
  });

test('a check is found by the code that `check --all` reports for it', () => {
  expect(fleet(['explain', 'PATH_MTU']).out).toBe(fleet(['explain', 'path-mtu']).out);
});

test.each([
  ['ROLED_BACK', 'fleet explain ROLLED_BACK'],
  ['drift', 'fleet help drift'],
])('%s points to `%s`', (name, fix) => {
  expect(fleet(['explain', name])).toMatchObject({ code: 64, err: expect.stringContaining(fix) });
});
