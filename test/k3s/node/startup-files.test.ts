import { expect, it } from 'vitest';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { PresentFile } from '../../../src/k3s/node/facts/startup-files.ts';
import { k3sStartupFilesStep } from '../../../src/k3s/node/startup-files.ts';
import { decided, nodesOf, phraseOf, settled, shownOf } from '../rules/inventory-of.ts';
import { running } from '../rules/seen-of.ts';

const path = '/etc/rancher/k3s/fleet-files/a';
const text = 'confidential';
const file = (kind: PresentFile['kind'], content = text): PresentFile => ({
  kind,
  sha256: sha256Of(content),
});

it.each<[string, string | undefined, PresentFile | undefined, boolean, string]>([
  ['no variable', undefined, undefined, true, 'unchanged'],
  ['the same file', text, file('private'), true, 'unchanged'],
  ['a missing file', text, undefined, false, 'wrote fleet-files/a, restart'],
  ['another content', `more ${text}`, file('private'), false, 'wrote fleet-files/a, restart'],
  ['a symlink', text, { kind: 'other' }, false, 'wrote fleet-files/a, restart'],
  ['another mode', text, file('exposed'), false, 'set the owner and mode of fleet-files/a'],
  ['a directory', text, { kind: 'directory' }, false, 'refuse'],
  ['a removed entry that settings may still name', undefined, file('private'), false, 'unchanged'],
  ['a removed entry', undefined, file('private'), true, 'removed fleet-files/a, restart'],
  ['a file of the user', undefined, file('private', 'own'), true, 'unchanged'],
])('k3s_files with %s', async (_name, declared, present, prune, expected) => {
  const host = (await nodesOf({ vars: declared === undefined ? {} : { k3s_files: { a: declared } } }))('s1');
  const observed = {
    present: new Map(present === undefined ? [] : [[path, present]]),
    written: new Map([[path, [sha256Of(text)]]]),
    inUse: running,
  };
  const plan = decided(k3sStartupFilesStep, observed, host, { prune });
  if (plan.verdict !== 'change') return expect(plan.verdict).toBe(expected);
  const restarts = (plan.after?.inUse as InUse | undefined)?.newerThanStart.includes(path);
  expect(`${phraseOf(k3sStartupFilesStep, plan)}${restarts ? ', restart' : ''}`).toBe(expected);
  expect(shownOf(plan)).not.toContain(text);
  expect(settled(k3sStartupFilesStep, observed, host, { prune }).verdict).toBe('unchanged');
});
