import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { condaEnvironment } from '../../fleet/conda-forge.ts';
import { type ControlPlane, controlPlaneNeeds } from '../../fleet/control-plane.ts';
import { defaultK3sVersion, realReleases } from '../../fleet/k3s-artifacts.ts';
import { variant } from '../../fleet/variants.ts';
import { afterKilled, killedAt } from '../../up/killed-move.ts';
import { doorOn, type Lab, on, waitAtDoor } from '../../up/lab.ts';
import { screenOf } from '../../up/shop.ts';
import { describeExtras, describeFiles, makeOddFiles } from '../volumes/odd-files.ts';
import { claims, pods, storage, useVolumeCluster } from '../volumes/volume-cluster.ts';
import { slowly } from '../workloads/kubernetes/apps.ts';
import type { Kubelets } from '../workloads/kubernetes/kubelets.ts';

const age = condaEnvironment('age-1', ['age=1']);

/** The processes of a pod are real, and in a cgroup of the name that the kubelet would give it. */
describe.skipIf(controlPlaneNeeds() !== undefined || realReleases() !== undefined)(
  'the volumes in a backup',
  () => {
    let lab: Lab;
    let api: ControlPlane;
    let kubelets: Kubelets;
    const { directoryOf, volumeOf, nodeOf, entriesOn, operation, provision, deploy, expectReadyOn, shim } =
      useVolumeCluster(
        { workload_timeout: 20, cluster_context: 'shop' },
        (started) => ({ lab, api, kubelets } = started),
      );
    let [key, recipient, to] = ['', '', ''];

    beforeAll(async () => {
      const identity = await generateIdentity();
      [key, recipient] = [join(lab.nodes.directory, 'key.txt'), await identityToRecipient(identity)];
      writeFileSync(key, identity);
    });
    afterEach(() => stopWriter());
    beforeEach(() => {
      to = mkdtempSync(join(lab.nodes.directory, 'backups-'));
    });

    const saving = () => `backup save --to ${to} --recipient ${recipient}`;
    const restoring = () => `backup restore ${to} --identity ${key} --yes --confirm shop`;
    const save = (more = '', code = 0) => screenOf(lab, `${saving()}${more}`, code);
    const restore = (more = '', code = 0) => screenOf(lab, `${restoring()}${more}`, code);
    const list = async (...more: string[]) =>
      (await lab.cli.run(['backup', 'ls', to, ...more], { inventory: null, expect: 0 })).stdout;
    const backups = () => readdirSync(join(to, 'shop')).map((name) => join(to, 'shop', name));
    const inVolume = (claim: string, script: string, node = 'agent-1') =>
      on(lab, node, `cd ${directoryOf(claim)} || exit\n${script}`);
    const podUid = async (): Promise<string> => (await api.send('GET', `${pods}/db-0`)).metadata.uid;

    /** Counts up in `data`, then in `log`, and notes its longest standstill. @returns a function that gives its count */
    async function startWriter(root: string | undefined): Promise<() => Promise<number>> {
      const group = `${root}/kubepods-pod${(await podUid()).replaceAll('-', '_')}.slice`;
      const program = `for ($n = 1; ; $n++) { for (@ARGV) { open F, ">>", $_; print F "$n\\n"; close F } select undef, undef, undef, 0.002 }`;
      const [data, log] = [`${directoryOf('data')}/counts`, `${directoryOf('log')}/counts`];
      await on(
        lab,
        'agent-1',
        `setsid perl -e '${program}' ${data} ${log} > /dev/null 2>&1 & echo $! > /run/writer
${root === undefined ? '' : `mkdir -p ${group}/main && cat /run/writer > ${group}/main/cgroup.procs`}`,
      );
      return async () => Number(await on(lab, 'agent-1', `tail -n 1 ${data}`));
    }
    const stopWriter = async () =>
      void (await on(lab, 'agent-1', 'kill -KILL "$(cat /run/writer)" 2> /dev/null; rm -f /run/writer'));
    const freezer = () =>
      on(lab, 'agent-1', 'ls -d /sys/fs/cgroup/freezer 2> /dev/null || echo /sys/fs/cgroup');

    async function expectWriting(count: () => Promise<number>): Promise<void> {
      await expect.poll(count, slowly).toBeGreaterThan(await count());
    }

    async function expectOneMoment(least: number, node = 'agent-1'): Promise<void> {
      const lastOf = async (claim: string) => Number(await inVolume(claim, 'tail -n 1 counts', node));
      const [data, log] = [await lastOf('data'), await lastOf('log')];
      expect([0, 1]).toContain(data - log);
      expect(data).toBeGreaterThan(least);
    }

    /** Between the two passes. */
    const changeFiles = `mv 'sub dir' moved; rm empty; echo more >> "$(printf 'new\\nline')"; rm relative; mkdir relative; echo in > relative/file
mv kind old-kind; echo now a file > kind; rm -r old-kind/gone; mv away.tmp away`;

    test('are of one moment, and come back with all that was renamed meanwhile, also without fleet', async () => {
      await provision('data');
      await provision(
        'log',
        `${makeOddFiles}\nmkdir -p kind/gone away; echo a | tee kind/file kind/gone/file > away/file`,
      );
      await provision('quiet');
      await deploy(['data', 'log']);
      const count = await startWriter(await freezer());
      // The directory `away` has another name only while tar runs.
      await shim(
        'agent-1',
        'tar',
        `case "$PWD $*" in *_log*' .') mv away away.tmp; /usr/bin/tar "$@"; code=$?; ${changeFiles}; exit $code ;; esac; exec /usr/bin/tar "$@"`,
      );
      const [least, pod] = [await count(), await podUid()];
      const screen = await save();
      expect(screen).toMatch(/saved the claims default\/data, default\/log: .*, paused default\/db-0 for/);
      expect(screen).toMatch(/saved the claim default\/quiet: .*, no pause/);
      await expectWriting(count);
      await stopWriter();
      expect(await podUid()).toBe(pod);
      expect(await entriesOn('agent-1')).not.toContain('fleet');
      expect(await screenOf(lab, 'snapshot ls')).not.toContain('fleet-backup');
      const withoutCounts = `rm counts; touch -d 2020-01-01 .; ${describeFiles}`;
      const files = await inVolume('log', withoutCounts);

      await on(lab, 'agent-1', `rm -r ${directoryOf('data')} ${directoryOf('log')}`);
      await inVolume('quiet', 'echo newer > table');
      await restore();
      await expectOneMoment(least);
      expect(await inVolume('log', describeExtras)).toBe('rows true 789000000');
      expect(await inVolume('log', withoutCounts)).toBe(files);
      expect(await inVolume('quiet', 'cat table')).toBe('newer');
      expect(await podUid()).not.toBe(pod);

      const [, byHand] = /```bash\n(.*?)```/s.exec(readFileSync('docs/backups.md', 'utf8')) ?? [];
      const env = {
        PATH: `${await age.provide()}:${process.env.PATH}`,
        key,
        volume: join(backups()[0] ?? '', 'default_log'),
      };
      const script = `${byHand} cd data; ${withoutCounts}`;
      expect(
        execFileSync('bash', ['--norc', '-c', script], {
          cwd: to,
          env,
          encoding: 'utf8',
          stdio: 'pipe',
        }).trimEnd(),
      ).toBe(files);
    });

    test('let their pod go on before its probe would end it, also if fleet is killed', async () => {
      for (const claim of ['data', 'log', 'quiet']) await provision(claim);
      const livenessProbe = { exec: { command: ['true'] }, periodSeconds: 1, failureThreshold: 7 };
      await deploy(['data', 'log'], {}, { containers: [{ name: 'main', image: 'app', livenessProbe }] });
      const count = await startWriter(await freezer());
      await shim(
        'agent-1',
        'tar',
        'case $* in *--no-recursion*) : > /run/frozen; sleep 600 ;; esac; exec /usr/bin/tar "$@"',
      );
      const screen = await save('', 1);
      expect(screen).toMatch(
        /VOLUME_NOT_SAVED.*not copied within 5\.6s, and a probe would end the pod default\/db-0/,
      );
      expect(screen).toMatch(/BACKUP_INCOMPLETE.*lacks default\/data, default\/log/);
      expect(readdirSync(backups()[0] ?? '').filter((name) => name.startsWith('default'))).toEqual([
        'default_quiet.tar.age',
      ]);
      await expectWriting(count);

      await on(lab, 'agent-1', 'rm /run/frozen');
      const running = lab.cli.start(saving().split(' '));
      await on(lab, 'agent-1', `timeout 60 sh -c 'until rm /run/frozen 2> /dev/null; do sleep 0.02; done'`);
      running.kill('SIGKILL');
      await expectWriting(count);
      await expect.poll(() => entriesOn('agent-1'), slowly).not.toContain('fleet');
      expect(await list()).toMatch(/STATE.*\nshop .* LACKS default\/data, default\/log .*\n$/);
    });

    test('are not overwritten unasked, nor from a damaged file or with a wrong key', async () => {
      await provision('data');
      await deploy(['data']);
      await save();
      await inVolume('data', 'echo newer > table');
      expect(await restore()).toContain('Nothing to restore');
      const file = join(backups()[0] ?? '', 'default_data.tar.age');
      const intact = readFileSync(file);
      writeFileSync(file, Buffer.from(intact).fill(0, 3000, 3004));
      expect(await restore(' --claim default/data', 1)).toMatch(
        /BACKUP_DAMAGED.*checksum.*nothing was changed/s,
      );
      writeFileSync(file, intact);
      writeFileSync(join(to, 'other.txt'), await generateIdentity());
      expect(await restore(` --claim default/data --identity ${to}/other.txt`, 64)).toContain(
        'PASSPHRASE_WRONG',
      );
      expect(await restore(` --check --identity ${to}/other.txt`, 64)).toContain('PASSPHRASE_WRONG');
      expect(await restore(' --claim data', 64)).toContain('Did you mean default/data?');
      expect(
        await screenOf(lab, `backup restore ${to} --identity ${key} --claim default/data --yes`, 64),
      ).toContain('--confirm');
      expect(await entriesOn('agent-1')).toBe(basename(directoryOf('data')));
      const [, aside] =
        /kept until you delete them:\s+agent-1: (\S+) .*had before a restore/.exec(
          await restore(' --claim default/data'),
        ) ?? [];
      expect(await inVolume('data', `cat table ${aside}/table`)).toBe('rows\nnewer');
      await on(lab, 'agent-1', `cp -a ${aside} ${storage}/pvc-later_default_wiki`);
      const kinds = [
        /before-restore.*what the claim default\/data had before a restore/,
        /_wiki.*may be the only copy of data of the claim default\/wiki/,
      ];
      const refusal = await screenOf(lab, 'remove agent-1 --yes', 64);
      for (const kind of kinds) expect(refusal).toMatch(kind);
    });

    test('come from the newest good copy by the command that a damaged one names', variant, async () => {
      await provision('data');
      await save();
      await inVolume('data', 'echo newer > table');
      await save();
      const [first = '', second = ''] = backups();
      writeFileSync(join(second, 'default_data.tar.age'), 'damaged');
      await on(lab, 'agent-1', `rm -r ${directoryOf('data')}`);
      const [, advice = ''] =
        /BACKUP_DAMAGED.*newest good copy.*: fleet ([^\n]*)/s.exec(await restore('', 1)) ?? [];
      expect(advice).toBe(`backup restore ${to} --claim default/data@${basename(first)}`);
      await screenOf(lab, `${advice} --identity ${key} --yes --confirm shop`);
      expect(await inVolume('data', 'cat table')).toBe('rows');
    });

    test('get their PersistentVolume back if a snapshot of a move lacks it', variant, async () => {
      const classes = '/apis/storage.k8s.io/v1/storageclasses';
      await api.send('POST', classes, {
        metadata: { name: 'local-path' },
        provisioner: 'rancher.io/local-path',
        volumeBindingMode: 'WaitForFirstConsumer',
      });
      onTestFinished(() => api.send('DELETE', `${classes}/local-path`, {}));
      await provision('data');
      await deploy(['data']);
      await save();
      await inVolume('data', 'echo newer > table');
      for (const command of [restoring(), 'repair --yes']) {
        const volume = '/api/v1/persistentvolumes/pvc-data';
        await api.send('DELETE', volume, {});
        // Without a finalizer it is gone already.
        await api
          .send('PATCH', volume, { metadata: { finalizers: null } })
          .catch(({ status }) => expect(status).toBe(404));
        expect(await screenOf(lab, command)).toContain('bound the claim default/data');
        expect([await nodeOf('data'), await inVolume('data', 'cat table')]).toEqual(['agent-1', 'newer']);
      }
    });

    test('keep their last copy when their claim is deleted, and nothing else of its backup', async () => {
      await provision('data');
      await provision('log');
      await save();
      const [first = ''] = backups();
      await api.send('DELETE', `${claims}/data`, {});
      await expect.poll(async () => (await volumeOf('data')).status.phase, slowly).toMatch(/Released|Failed/);
      const { stderr } = await lab.cli.run(`${saving()} --keep 1 --quiet`.split(' '), { expect: 0 });
      expect(stderr).toMatch(
        /^warning.*LAST_COPY_HELD.*default\/data is gone.*fleet backup restore \S+ --claim default\/data/s,
      );
      expect((await lab.cli.run(`${saving()} --keep 1 --quiet`.split(' '), { expect: 0 })).stderr).toBe('');
      expect(backups()).toEqual([first, expect.any(String)]);
      expect(readdirSync(first).filter((name) => name.startsWith('default'))).toEqual([
        'default_data.tar.age',
      ]);
      const until = new Date(Date.now() + 90 * 86_400_000).toISOString().slice(0, 7);
      expect(await list('-v')).toMatch(
        new RegExp(
          ` held .* complete .*default/data: [\\d.]+ kB, held until ${until}.*default/log: [\\d.]+ kB\\n`,
          's',
        ),
      );
      await lab.cli.run(['backup', 'verify', to, '--identity', key], { inventory: null, expect: 0 });
    });

    test('are named by status, save and restore if they have begun anew, until the user decides', async () => {
      // `status` lists them, and only k3s defines them.
      for (const [group, kind] of [
        ['helm.cattle.io', 'HelmChart'],
        ['k3s.cattle.io', 'Addon'],
      ] as const) {
        const plural = `${kind.toLowerCase()}s`;
        const versions = [
          { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
        ];
        await api.send('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
          metadata: { name: `${plural}.${group}` },
          spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
        });
      }
      await provision('data');
      await save();
      await on(lab, 'agent-2', `mkdir -p ${directoryOf('data')}; echo other > ${directoryOf('data')}/table`);
      const { stdout } = await lab.cli.run(['status']);
      expect(stdout).toContain(`agent-2: ${directoryOf('data')} (`);
      expect(stdout).not.toContain(`agent-1: ${directoryOf('data')}`);
      await on(lab, 'agent-2', `rm -r ${directoryOf('data')}`);
      const beginAnew = (disk: string) =>
        on(
          lab,
          'agent-1',
          `mv ${storage} ${storage}-${disk}; mkdir -p ${directoryOf('data')}; echo new > ${directoryOf('data')}/table`,
        );
      onTestFinished(async () => void (await on(lab, 'agent-1', `rm -rf ${storage}-*`)));
      // The control plane of this cluster has no DNS, so `status` fails anyway.
      const status = async () =>
        /VOLUME_BEGUN_ANEW.*?default\/data/s.test((await lab.cli.run(['status'])).stderr);
      await beginAnew('lost');
      expect(await status()).toBe(true);
      expect(await save(' --keep 1', 1)).toMatch(/VOLUME_BEGUN_ANEW.*default\/data.*BACKUP_INCOMPLETE/s);
      expect(await restore('', 1)).toMatch(/VOLUME_BEGUN_ANEW.*--claim default\/data/s);
      expect(await screenOf(lab, 'remove agent-1 --yes', 1)).toContain('VOLUME_BEGUN_ANEW');
      await restore(' --claim default/data');
      expect(await inVolume('data', 'cat table; touch table .')).toBe('rows');
      expect(await status()).toBe(false);

      await beginAnew('away');
      expect(await save(' --claim data', 64)).toContain('Did you mean default/data?');
      expect(await save(' --keep 1 --claim default/data')).toContain('LAST_COPY_HELD');
      await on(lab, 'agent-1', `mv ${storage} ${storage}-small; cp -a ${storage}-small ${storage}`);
      expect(await status()).toBe(false);
      expect(await save(' --keep 1')).not.toContain('warning');
    });

    test('leave no process and no directory of a save whose connection was cut', variant, async () => {
      await provision('data');
      const left = () => on(lab, 'agent-1', `ls -A ${storage} | grep fleet; pgrep -x hangs; true`);
      await on(lab, 'agent-1', 'cp /bin/sleep /opt/hangs');
      for (const next of ['repair --yes', saving()]) {
        await shim('agent-1', 'tar', 'case $* in *" .") exec /opt/hangs 600 ;; esac; exec /usr/bin/tar "$@"');
        const running = lab.cli.start(saving().split(' '));
        await expect.poll(left, slowly).toMatch(/fleet-backup.*\n\d+/);
        await screenOf(lab, 'repair --yes');
        // The node does not learn that the connection has ended.
        const sessions = await on(lab, 'agent-1', `pgrep -f '^sshd: \\w+@notty' | xargs`);
        await on(lab, 'agent-1', `kill -STOP ${sessions}; rm /usr/local/bin/tar`);
        running.kill('SIGKILL');
        await running.ended;
        expect(await left()).toMatch(/fleet-backup.*\n\d+/);
        await screenOf(lab, next);
        expect(await left()).toBe('');
        await on(lab, 'agent-1', `kill -KILL ${sessions}`);
      }
      expect(backups()).toHaveLength(1);
    });

    test('are saved by one run at a time, which the other names', async () => {
      await provision('data');
      const door = await doorOn(lab, 'agent-1');
      await shim('agent-1', 'tar', `case $* in *" .") ${waitAtDoor} ;; esac; exec /usr/bin/tar "$@"`);
      const first = lab.cli.start(saving().split(' '));
      await first.untilSaid(/saving the claim/);
      const second = lab.cli.start(saving().split(' '));
      await second.untilSaid(new RegExp(`waiting for up to 10m for another save: .* process ${first.pid} `));
      await door.open();
      expect([(await first.ended).code, (await second.ended).code]).toEqual([0, 0]);
      expect(backups()).toHaveLength(2);
    });

    test('are not finished by a save that has slept while another took over', variant, async () => {
      await provision('data');
      const door = await doorOn(lab, 'agent-1');
      await shim('agent-1', 'tar', `case $* in *" .") ${waitAtDoor} ;; esac; exec /usr/bin/tar "$@"`);
      const first = lab.cli.start(saving().split(' '));
      await first.untilSaid(/saving the claim/);
      first.kill('SIGSTOP');
      await door.open();
      await on(lab, 'server-1', `sed -i 's/^[0-9]*/1/' /run/fleet/backup-lock`);
      await save();
      first.kill('SIGCONT');
      expect(await first.ended).toMatchObject({ code: 1, stderr: expect.stringContaining('LOCK_LOST') });
      expect(backups()).toHaveLength(1);
    });

    test('keep a link to a disk that is not mounted', variant, async () => {
      await provision('data');
      await save();
      await on(lab, 'agent-1', `rm -r ${directoryOf('data')}; ln -s /mnt/disk/data ${directoryOf('data')}`);
      expect(await restore('', 1)).toContain('a disk that is not mounted');
      expect(await on(lab, 'agent-1', `readlink ${directoryOf('data')}`)).toBe('/mnt/disk/data');
    });

    test('are frozen through cgroup v2 too', variant, async ({ skip }) => {
      const root = await on(lab, 'agent-1', `awk '$3 == "cgroup2" { print $2; exit }' /proc/mounts`);
      skip(root === '', 'this machine has no cgroup v2');
      for (const claim of ['data', 'log']) await provision(claim);
      await deploy(['data', 'log']);
      const count = await startWriter(root);
      const least = await count();
      await save();
      await expectWriting(count);
      await stopWriter();
      expect(await restore(' --claim default/data --check', 2)).toContain('will not be of one moment');
      expect(await restore(' --claim default/data --claim default/log')).not.toContain('warning');
      await expectOneMoment(least);
    });

    test(
      'fail if another program writes to them, or the node has no room for the changes',
      variant,
      async () => {
        await on(lab, 'agent-1', `mkdir -p ${storage} && mount -t tmpfs -o size=50m tmpfs ${storage}`);
        for (const claim of ['data', 'log']) await provision(claim);
        await deploy(['data', 'log']);
        await startWriter(undefined);
        expect(await save('', 1)).toContain('something other than its pods writes to it');
        await stopWriter();
        await inVolume('data', 'head -c 30000000 /dev/zero > counts');
        await startWriter(await freezer());
        expect(await save('', 1)).toMatch(/the 30\.\d MB that changed .* can spare 1\d\.\d MB/);
        await stopWriter();
      },
    );

    test(
      'are saved and restored by the tar of BusyBox, which cannot unpack those of GNU tar',
      variant,
      async () => {
        await provision('data', `${makeOddFiles}`);
        await deploy(['data']);
        await save();
        const files = await inVolume('data', 'find . -type f -print0 | sort -z | xargs -0 sha256sum');
        await shim('agent-1', 'tar', 'exec /opt/busybox tar "$@"');
        expect(await restore(' --claim default/data', 1)).toContain('only GNU tar can unpack');
        expect(await save()).toMatch(/no pause.*VOLUME_COPY_PLAIN/s);
        await restore(' --claim default/data');
        expect(await inVolume('data', 'find . -type f -print0 | sort -z | xargs -0 sha256sum')).toBe(files);
      },
    );

    test('keep their last copy, and a restore takes it if the newest backup lacks it', variant, async () => {
      for (const claim of ['data', 'log']) await provision(claim);
      await save();
      const [first] = backups();
      await save(' --keep 1 -e backup_exclude=default/d*');
      expect(await save(' --keep 1 -e backup_exclude=default/d*')).toMatch(
        /Left out by backup_exclude: default\/data.*Deleted 1 older backup/s,
      );
      expect(backups()).toEqual([first, expect.any(String)]);
      await on(lab, 'agent-1', `rm -r ${directoryOf('data')}`);
      expect(await save(' --keep 1', 1)).toMatch(/VOLUME_DATA_MISSING.*fleet backup restore/s);
      expect(backups()).toEqual([first, expect.any(String)]);
      expect(await list()).toMatch(/default\/data: .*, held until the claim has a newer copy/);
      await restore();
      expect(await inVolume('data', 'cat table')).toBe('rows');
      expect(await save(' --keep 1')).not.toContain('warning');
      expect(backups()).toEqual([first, expect.any(String)]);
      rmSync(first ?? '', { recursive: true });
      await provision('later');
      await on(lab, 'agent-1', `rm -r ${directoryOf('later')} ${directoryOf('log')}`);
      expect(await restore('', 1)).toContain('the data of the claim default/later is missing');
      expect(await inVolume('log', 'cat table')).toBe('rows');
    });

    test('are whole after a restore that was killed at any point', {
      ...variant,
      timeout: 900_000,
    }, async () => {
      await provision('data');
      await deploy(['data']);
      await save();
      const args = [...restoring().split(' '), '--claim', 'default/data'];
      let at = 0;
      for (; ; at += 1) {
        await inVolume('data', `echo ${at} > table`);
        const { point } = await killedAt(lab.cli, at, args);
        if (point === undefined) break;
        expect([`${at}`, 'rows', 'blocked'], point).toContain(
          await on(
            lab,
            'agent-1',
            `cat ${directoryOf('data')}/table 2> /dev/null || { [ -L ${directoryOf('data')} ] && echo blocked; }`,
          ),
        );
        expect((await afterKilled(lab.cli, args)).code, point).toBe(0);
        expect(await inVolume('data', 'cat table'), point).toBe('rows');
        expect(
          (await on(lab, 'agent-1', `cat ${storage}/*.before-restore-*/table`)).split('\n'),
          point,
        ).toContain(`${at}`);
        await expectReadyOn('agent-1');
      }
      expect(at).toBeGreaterThan(4);
    });

    test(
      'stay with a node that is unreachable, and come to another if it is gone, also after a kill',
      variant,
      async () => {
        await provision('data');
        await deploy(['data']);
        await save();
        expect(await restore(' --gone agent-1', 64)).toContain('agent-1 is reachable');
        const agent = lab.nodes.node('agent-1');
        await lab.nodes.kill(agent);
        onTestFinished(async () => kubelets.register('agent-1', defaultK3sVersion));
        try {
          kubelets.switchOff('agent-1');
          await kubelets.reportNode('agent-1', false);
          expect(await save('', 1)).toContain('VOLUME_NOT_SAVED');
          expect(await restore('', 1)).toMatch(/agent-1 keeps the claim default\/data.*--gone agent-1/s);
          expect([await nodeOf('data'), await entriesOn('agent-2')]).toEqual(['agent-1', '']);
          expect(await restore(' --gone agent-1 --check', 2)).toContain('default/data on agent-2');
          const args = [...restoring().split(' '), '--gone', 'agent-1'];
          expect((await killedAt(lab.cli, 8, args)).point).toContain('persistentvolumes');
          const { code, stdout, stderr } = await afterKilled(lab.cli, args);
          expect(code, stdout + stderr).toBe(0);
          expect([
            await nodeOf('data'),
            await inVolume('data', 'cat table', 'agent-2'),
            await operation(),
          ]).toEqual(['agent-2', 'rows', {}]);
          await expectReadyOn('agent-2');
        } finally {
          await lab.nodes.start(agent);
          await kubelets.boot('agent-1', undefined);
        }
      },
    );
  },
);
