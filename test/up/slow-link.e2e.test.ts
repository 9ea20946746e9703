import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { testedReleases } from '../fleet/k3s-artifacts.ts';
import { dropPacketsTo, limitUplink } from '../fleet/slow-uplink.ts';
import { variant } from '../fleet/variants.ts';
import { type Ended, ofKind } from './fleet-cli.ts';
import { on, remains } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** The control node sends at 6 Mbit/s, so three uploads of the stand-in would take 42 s. */

const { first: old, patch: next } = testedReleases;

describe('a slow link to three nodes', () => {
  let lab: UpgradeLab;

  beforeAll(async () => {
    lab = await startUpgradeLab({ servers: 1, agents: 2, user: 'debian' }, [old, next]);
    await limitUplink(lab.nodes, 6);
  });
  afterAll(() => lab?.stop());

  /** How the nodes got k3s, without the names of nodes. */
  const waysOf = ({ events }: Ended): string[] =>
    ofKind(events, 'task-finished')
      .filter(({ step, status }) => step === 'k3s_stage' && status === 'changed')
      .map(({ summary }) => String(summary?.past).replace(/(server|agent)-\d/, 'NODE'))
      .sort();

  /** What the nodes have asked the release server for. */
  const askedByNodes = (): string[] =>
    lab.releases.requests
      .filter(
        ({ from, path }) =>
          path.startsWith('/objects/') && lab.nodes.nodes.some(({ address }) => address === from),
      )
      .map(({ path }) => path);

  test('one node downloads k3s and passes it on, and the plan is that of a fast link', async () => {
    const plan = await lab.cli.run(['plan'], { expect: 2 });
    expect(plan.stdout).not.toMatch(/download/);
    const up = await lab.cli.up();
    expect(waysOf(up)).toEqual([
      `copied k3s ${old} from NODE`,
      `copied k3s ${old} from NODE`,
      `downloaded k3s ${old}`,
    ]);
    expect(ofKind(up.events, 'message').map(({ text }) => text)).toEqual([
      expect.stringMatching(/^the upload is slow \(\d+.* kB\/s\)/),
      expect.stringMatching(/^trying to download http:.*\/k3s$/),
    ]);
    // No checksum file.
    expect(askedByNodes()).toEqual([`/objects/${old}/k3s`]);
    expect(Object.values(await lab.versions())).toEqual([old, old, old]);
    for (const node of lab.nodes.nodes) expect(await remains(lab, node), node.name).toEqual([]);
  });

  test('an upgrade sends k3s once if the packets to the release page vanish', variant, async () => {
    await lab.cli.up();
    await dropPacketsTo(lab.nodes, lab.releases.origin);
    await lab.write({ k3s_version: next, drain: false });
    const up = await lab.cli.up();
    expect(waysOf(up)).toEqual([
      `copied k3s ${next} from NODE`,
      `copied k3s ${next} from NODE`,
      `copied k3s ${next} from the control node`,
    ]);
    expect(ofKind(up.events, 'task-waiting').map(({ what }) => what)).toContain(
      'another node to pass the file on',
    );
    expect(Object.values(await lab.versions())).toEqual([next, next, next]);
    for (const node of lab.nodes.nodes) {
      expect(await remains(lab, node), node.name).toEqual([]);
      expect(await on(lab, node, 'pgrep -a curl || true')).toBe('');
    }
  });
});
