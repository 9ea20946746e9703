import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { variableInfo } from '../../src/k3s/inventory/variables.ts';
import { explanations } from '../../src/k3s/preflight/explanations.ts';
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
  for (const text of Object.values(explanations.mtu)) expect(out).toContain(text);
  expect(JSON.parse(fleet(['explain', 'mtu', '--output', 'json']).out)).toEqual({
    name: 'mtu',
    ...explanations.mtu,
  });
});

test('a misspelt check is corrected', () => {
  const { code, err } = fleet(['explain', 'path-mut']);
  expect(code).toBe(64);
  expect(err).toContain('fleet explain path-mtu');
});

test('the words that a variable takes beside true and false are named', () => {
  expect(fleet(['explain', 'drain']).out).toContain('true or false or one of minor, servers, agents, all');
});
