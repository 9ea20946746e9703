import { posix } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { quote } from '../../../src/core/shell.ts';
import { dataDeletedBy } from '../../../src/engine/action.ts';
import type { AnyStep } from '../../../src/engine/step.ts';
import { asideFolder } from '../../../src/k3s/facts/aside-folders.ts';
import { absentActions, uninstallDanger } from '../../../src/k3s/removal/absent.ts';
import { k3sRestoreAsideStep } from '../../../src/k3s/restore/restore-aside.ts';
import { k3sRestoreBackStep } from '../../../src/k3s/restore/restore-back.ts';
import { k3sRestoreSqliteStep } from '../../../src/k3s/restore/restore-sqlite.ts';
import { hasProgram } from '../../fleet/programs.ts';
import { seed } from '../../up/random-moments.ts';
import { install, onScratchHost, script, scriptsOf, tracesQuery, useBusybox } from '../node/scratch-host.ts';
import { restoreOf } from '../restore/rules/restore-requests.ts';
import { identitiesOf, reporting, restoreOnS1, withRecordIn } from '../rules/identities-of.ts';
import { nodesOf, scriptsIn } from '../rules/inventory-of.ts';
import { member, stopped } from '../rules/seen-of.ts';

const pod = '/var/lib/kubelet/pods/0b5c6f1e-2a3d-4e5f-8a9b-0c1d2e3f4a5b';
const volume = 'pvc-0b5c6f1e-2a3d-4e5f-8a9b-0c1d2e3f4a5b_shop_data';

/** Files that a restore replaces, below the data directory. */
const replaced = [
  ...['server/token', 'server/tls/server-ca.key', 'server/tls/etcd/peer-ca.key', 'server/cred/passwd'],
  ...['server/db/state.db', 'server/db/etcd/member/snap/db', 'server/db/etcd/member/wal/0-0.wal'],
];

function secretsOf(data: string): readonly string[] {
  return [
    ...[...replaced, 'agent/client-kubelet.key', 'agent/etc/containerd/config.toml'].map(
      (name) => `${data}/${name}`,
    ),
    `${data}/server/db/etcd-backup-1798740000/member/snap/db`,
    `${data}/agent/containerd/containerd.log`,
    `${data}/server/manifests/coredns.yaml`,
    `${data}/data/.lock`,
    ...['k3s/k3s.yaml', 'k3s/config.yaml.d/90-fleet.yaml', 'node/password'].map(
      (name) => `/etc/rancher/${name}`,
    ),
    '/var/lib/kubelet/cpu_manager_state',
    '/var/lib/kubelet/dra_health_state',
  ];
}

const foreignNames = [
  ...[
    'photos',
    'a b',
    '-rf',
    '*',
    '.hidden',
    '..dots',
    'new\nline',
    "it's",
    '$(reboot)',
    'back\\040slash',
    'größe',
  ],
  ...['rke2', 'lost+found', 'site.key', 'server.old', 'config.toml.tmpl', 'backup.tar'],
];

const directory = fc.record({
  is: fc.constantFrom('plain', 'plain', 'plain', 'disk', 'bind', 'link', 'relative link'),
  foreign: fc.uniqueArray(
    fc.record({
      name: fc.constantFrom(...foreignNames),
      is: fc.constantFrom('file', 'directory', 'disk', 'link'),
    }),
    { maxLength: 2, selector: ({ name }) => name },
  ),
});

const layouts = fc.record({
  data: fc.constantFrom('/var/lib/rancher/k3s', '/mnt/data', '/mnt/my disk/k3s', '/var/lib/rancher/[k3s]'),
  busybox: fc.boolean(),
  directories: fc.array(directory, { minLength: 40, maxLength: 40 }),
});

type Layout = typeof layouts extends fc.Arbitrary<infer Value> ? Value : never;

interface Disks {
  readonly setup: string;
  /** Fails if a foreign file, a link or a mount is no longer in its place. */
  readonly check: string;
  readonly foreign: readonly string[];
}

function disksOf({ data, busybox, directories }: Layout): Disks {
  const files = [...secretsOf(data), `${data}/storage/${volume}`, `${data}/server/db/snapshots/x`, pod];
  const parents = (path: string): readonly string[] =>
    /^\/(?:var|var\/lib|etc|mnt)$/.test(posix.dirname(path))
      ? []
      : [...parents(posix.dirname(path)), posix.dirname(path)];
  const setup = [install, 'rm -rf /etc/rancher'];
  const checks: string[] = [];
  const foreign: string[] = [];
  for (const [index, path] of [...new Set(files.flatMap(parents))].entries()) {
    const { is, foreign: others } = directories[index] ?? { is: 'plain', foreign: [] };
    const [at, target] = [quote(path), quote(`/srv/disk ${index}`)];
    setup.push(
      {
        plain: `mkdir ${at}`,
        disk: `mkdir ${at}; mount -t tmpfs none ${at}`,
        bind: `mkdir ${at} ${target}; mount --bind ${target} ${at}`,
        link: `mkdir ${target}; ln -s ${target} ${at}`,
        'relative link': `mkdir ${target}; ln -sr ${target} ${at}`,
      }[is],
    );
    if (is !== 'plain')
      checks.push(is.endsWith('link') ? `[ -L ${at} ] && [ -d ${at} ]` : `/bin/mountpoint -q ${at}`);
    for (const other of others) {
      const name = quote(`${path}/${other.name}`);
      const outside = `/srv/other-${foreign.length}`;
      const file = other.is === 'file' ? name : `${name}/token`;
      setup.push(
        {
          file: ':',
          directory: `mkdir ${name}`,
          disk: `mkdir ${name}; mount -t tmpfs none ${name}`,
          link: `mkdir ${outside}; ln -s ${outside} ${name}`,
        }[other.is],
        `echo foreign > ${file}`,
      );
      checks.push(`[ -s ${file} ]`);
      foreign.push(`${path}/${other.name}`);
    }
  }
  setup.push(
    ...secretsOf(data).map((path) => `echo SECRET > ${quote(path)}`),
    `mkdir ${quote(`${data}/storage/${volume}`)}; echo rows > ${quote(`${data}/storage/${volume}/table`)}`,
    `mkdir -p ${pod}/volumes/nfs /srv/nfs; echo SECRET > ${pod}/etc-hosts; echo foreign > /srv/nfs/file`,
    'mkdir /var/lib/kubelet/pods-api; echo SECRET > /var/lib/kubelet/pods-api/pods-api.sock',
    // k3s' script deletes what the first of two unmounts uncovers.
    `mount --bind /srv/nfs ${pod}/volumes/nfs; mount --bind /srv/nfs ${pod}/volumes/nfs`,
    busybox && hasProgram('busybox') ? useBusybox : ':',
  );
  checks.push('[ -s /srv/nfs/file ]');
  return {
    setup: setup.join('\n'),
    check: checks
      .map((check) => `{ ${check}; } || { echo ${quote(`lost: ${check}`)} >&2; exit 1; }`)
      .join('\n'),
    foreign,
  };
}

const runs = { seed, numRuns: Number(process.env.FLEET_TEST_DISKS ?? 8), endOnFailure: true };

test('a removal leaves every foreign file, link and mount and no secret, and says so beforehand', () => {
  fc.assert(
    fc.property(layouts, (layout) => {
      const { setup, check, foreign } = disksOf(layout);
      const places = { dataFolder: layout.data, systemdFolder: '/etc/systemd/system' };
      const query = tracesQuery(places);
      const before = query.parse(onScratchHost(`${setup}\n${query.text}`));
      const said = onScratchHost(`${setup}
${scriptsOf(absentActions(before, places))} >&2
${check}
/bin/grep -rlx -e SECRET -e 'K3S_TOKEN.*' /etc/rancher /etc/systemd /var /mnt /srv /run /usr/local 2> /dev/null | sed 's/^/secret /'
[ ! -e ${quote(`${layout.data}/storage/${volume}/table`)} ] || echo 'volume stays'
${query.text}`);
      const after = query.parse(said);
      expect(said.match(/^secret .*/gm)).toBeNull();
      expect(absentActions(after, places)).toEqual([]);
      expect(after.kept).toEqual(before.kept);
      const plan = uninstallDanger(before, layout.data).what;
      const deleted = dataDeletedBy(absentActions(before, places));
      expect(deleted.some((data) => data.endsWith('_shop_data'))).toBe(!said.includes('volume stays'));
      const keepsWhole = (path: string): boolean =>
        before.kept.some(({ kind }) => path.includes(`/${kind}/`)) ||
        !/^\/(?:var|etc)|^\/mnt\/(?:data|my disk\/k3s)\//.test(path);
      for (const path of foreign.filter((one) => !one.endsWith('/lost+found') && !keepsWhole(one)))
        expect(plan.split('; keep ')[1]).toContain(`/${posix.basename(path).replace('\n', '?')}`);
    }),
    runs,
  );
});

test('a restore and its undoing leave them too, and move all data of the server', async () => {
  const stamp = '20261121-003000';
  const identities = identitiesOf(['s1'], { restore: restoreOnS1 });
  await fc.assert(
    fc.asyncProperty(layouts, fc.boolean(), async (layout, isSqlite) => {
      const { setup, check } = disksOf(layout);
      const inputs = restoreOf({ isSqlite });
      const host = (await nodesOf({ vars: { k3s_server_location: layout.data }, inputs }))('s1');
      const run = (step: AnyStep, keptFolders: readonly string[] = []): string =>
        script(
          withRecordIn(
            '/run/record',
            scriptsIn(
              step.plan(
                { service: stopped, data: member, identities: reporting(identities, { keptFolders }) },
                {},
                host,
              ),
            ),
          ),
        );
      const holders = `for name in ${replaced.join(' ')}; do if grep -qs SECRET "$name"; then echo "$name"; fi; done; echo`;
      const said = onScratchHost(`${setup}
cd ${quote(layout.data)}; mkdir server/db-unpacked-by-fleet; echo snapshot > server/db-unpacked-by-fleet/state.db
${run(isSqlite ? k3sRestoreSqliteStep : k3sRestoreAsideStep)}
${check}
${isSqlite ? 'grep -q snapshot server/db/state.db' : ':'}
${holders}
${run(k3sRestoreBackStep, [asideFolder(layout.data, stamp)])}
${check}
[ ! -e server/db-before-restore-${stamp} ]; [ ! -e server/db.fleet-next ]
${holders}`);
      expect(said).toBe(`${isSqlite ? 'server/token\n' : ''}\n${replaced.join('\n')}\n\n`);
    }),
    runs,
  );
});
