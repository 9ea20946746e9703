import { expect, test } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { objectChanges } from '../../../src/k3s/manifests/object-changes.ts';
import { planLines } from '../node/plan-lines.ts';

const manifest = (values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, a]) => `apiVersion: v1\nkind: Secret\nmetadata: {name: ${name}}\nstringData: {a: ${a}}\n`)
    .join('---\n');

test('a manifest lists the objects that change, without their fields', () => {
  const content = manifest({ same: 'x', edited: 'y', added: 'x' });
  const [check] = objectChanges({ path: '/me/shop.yml', content }, '/manifests/shop.yml');
  const { shortDiff } =
    check?.assess({ file: { text: manifest({ same: 'x', edited: 'x', gone: 'x' }) } }) ?? {};
  expect(planLines(shortDiff)).toEqual(['~ Secret edited', '+ Secret added', '- Secret gone']);
});

test('an encrypted manifest lists nothing', () => {
  expect(objectChanges({ path: 'shop.yml', content: new Secret(manifest({ a: 'x' })) }, undefined)).toEqual(
    [],
  );
});
