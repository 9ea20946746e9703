// @module-tag variant: further cases of test/up/upgrade.e2e.test.ts
import { cp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';
import { lfsPointer } from '../fleet/image-archives.ts';
import { k3sArtifacts, testedReleases } from '../fleet/k3s-artifacts.ts';
import { endedAs } from './fleet-cli.ts';
import { startLab } from './lab.ts';

const { first, minor, secondMinor } = testedReleases;

test('an upgrade over several releases takes them from airgap_dir, and asks nobody', async () => {
  const { directory } = await k3sArtifacts([first, minor, secondMinor]);
  const vars = { k3s_version: first, airgap_dir: directory, channels_url: 'http://127.0.0.1:9/channels' };
  await using lab = await startLab({ servers: 1, agents: 0, vars });
  await lab.cli.up();
  const upgrade = ['upgrade', '--to', secondMinor, '--upgrade-path', 'auto', '--check'];
  const planned = await lab.cli.run(upgrade);
  expect(planned.stdout + planned.stderr).toContain(`one after the other: ${minor}, then ${secondMinor}`);
  expect(planned.code).toBe(2);

  const copy = path.join(lab.nodes.directory, 'airgap');
  const archive = `${secondMinor}/apps.tar`;
  await cp(directory, copy, { recursive: true });
  await writeFile(path.join(copy, archive), lfsPointer);
  await lab.nodes.writeInventory({ airgap_dir: copy });
  const refused = await lab.cli.run([...upgrade.slice(0, -1), '--yes', '--output', 'json'], { expect: 1 });
  expect(refused.stdout).toContain(`${archive}: it is a Git LFS pointer`);
  expect(endedAs(refused.events, 'changed')).toEqual([]);
});
