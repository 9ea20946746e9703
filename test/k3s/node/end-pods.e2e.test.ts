import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { raw, sh } from '../../../src/core/shell.ts';
import type { Run } from '../../../src/engine/action.ts';
import { releaseVolumes } from '../../../src/k3s/node/end-pods.ts';
import { ownContainerd } from '../../../src/k3s/node/own-containerd.ts';
import { flushS } from '../../../src/k3s/node/pod-volumes.ts';
import { stopPods, stopWithKillall, stopWithoutKillall } from '../../../src/k3s/node/uninstall.ts';
import { StepNode } from '../../ansible/steps/on-node.ts';
import { variant } from '../../fleet/variants.ts';
import { attach, pod, podHost, volume } from './pod-host.ts';

/** How pods end and volumes are unmounted while k3s and its containerd are down. */

const stop = stopPods({ dataFolder: '/srv/k3s', systemdFolder: '/etc/systemd/system' }, {});

/** Notes at its end how many volumes are mounted, and whether the pod network is there. */
const witness = (name: string): string =>
  pod(
    name,
    `trap 'note ${name} $(grep -c kubernetes.io /proc/mounts) $(ls /sys/class/net | grep cni0); exit' TERM`,
  );

describe.for([
  ['alpine', {}],
  ['debian', variant],
] as const)('on %s', ([family, options]) => {
  describe('pods', options, () => {
    let node: StepNode;

    beforeAll(async () => {
      node = await StepNode.start({ family });
    });
    afterAll(async () => {
      await node?.stop();
    });
    beforeEach(async () => {
      await given(
        'rm -rf /run/k3s /srv/* /etc/rancher /usr/local/bin/*; mkdir -p /srv/k3s/data/current/bin /srv/disk; : > /srv/notes',
        '[ -e /sys/class/net/cni0 ] || ip link add cni0 type bridge',
      );
    });

    async function given(...scripts: readonly string[]): Promise<void> {
      const { code, stderr } = await node.run(['set -e', podHost, ...scripts].join('\n'));
      expect(code, stderr).toBe(0);
    }

    async function notesAfter(action: Run): Promise<readonly string[]> {
      const [answer] = await node.perform([action]);
      const warning = answer && action.warningIn?.(answer);
      return [...(await node.says('cat /srv/notes')).split('\n'), ...(warning ? [warning.message] : [])];
    }

    const program = (path: string, text: string): string =>
      sh`printf '#!/bin/sh\\n%s\\n' ${text} > ${path}; chmod +x ${path}`.text;

    test('get their own stop signal, all at once, and are killed only after their grace period', async () => {
      const meets = (own: string, other: string): string =>
        `touch /srv/${own}; until [ -e /srv/${other} ]; do sleep 0.1; done`;
      await given(
        pod('db', `trap '${meets('db', 'web')}; sleep 3; note db; exit' INT`, { signal: 'SIGINT' }),
        // More output than a pipe holds.
        pod('web', `trap '${meets('web', 'db')}; seq 99999; note web; exit' TERM`),
        pod('init', "trap 'note init; exit' 37", { signal: 'SIGRTMIN+3' }),
        pod('stuck', "trap 'note stuck' TERM", { grace: 2 }),
        pod('unknown', "trap 'note unknown; exit' TERM").replace('"ID":"container-', '"ID":"other-'),
      );
      expect((await notesAfter(stop)).toSorted()).toEqual(['db', 'init', 'stuck', 'unknown', 'web']);
      expect(await node.says(`${podHost}\ncat $cgroups/container-stuck/cgroup.procs`)).toBe('');
    });

    test('run their preStop hooks first', async () => {
      const command = ['sh', '-c', `echo "it's" $(id) \\ > é &\n\ttrue`, ''];
      const httpGet = {
        path: '/quit',
        port: 'admin',
        scheme: 'HTTP',
        httpHeaders: [{ name: 'A', value: 'b c' }],
      };
      const hooked = (name: string, preStop: object, grace = 60): string =>
        pod(name, `trap 'note $(cat /srv/${name}) ${name}; exit' TERM`, { preStop, grace });
      await given(
        program(
          '/srv/k3s/data/current/bin/runc',
          'shift 3; [ $1 != container-hangs ] || exec sleep 999; sleep 1; printf "%s|" "$@" > /srv/args; echo ran > /srv/exec',
        ),
        program('/usr/local/bin/curl', 'shift 3; echo "$*" > /srv/http'),
        "mkdir -p /var/lib/kubelet/pods/http; printf 'fe00::2\\tip6-allrouters\\n10.42.0.7\\tweb\\n' > /var/lib/kubelet/pods/http/etc-hosts",
        hooked('exec', { exec: { command } }),
        hooked('http', { httpGet }),
        hooked('hangs', { exec: { command: ['wait'] } }, 1),
        pod('sleep', "trap 'note $(cat /srv/exec) sleep; exit' TERM", { preStop: { sleep: { seconds: 4 } } }),
      );
      expect((await notesAfter(stop)).toSorted()).toEqual([
        '--header A: b c http://10.42.0.7:9901/quit http',
        'hangs',
        'ran exec',
        'ran sleep',
      ]);
      expect(await node.says('cat /srv/args')).toBe(`container-exec|${command.join('|')}|`);
    });

    test.for([
      ['stop --pods and a rollback', stop],
      ['a removal', stopWithKillall('/srv/k3s', {})],
      ['a removal without the scripts of k3s', stopWithoutKillall],
    ] as const)(
      'in %s: users end, volumes are unmounted, servers end, the network goes',
      async ([, action]) => {
        const whole = '/var/lib/kubelet/plugins/kubernetes.io/csi/driver.longhorn.io/1/globalmount';
        await given(
          ...['client', 'nfs-server', 'engine'].map(witness),
          `mount_nfs ${volume('client', 'nfs')}`,
          attach(volume('nfs-server')),
          attach(whole),
          program('/usr/local/bin/sync', '[ "$1" != -f ] || grep -F " $2 " /proc/mounts >> /srv/flushed'),
        );
        expect(await notesAfter(action)).toEqual(['client 3 cni0', 'nfs-server 2 cni0', 'engine 0 cni0']);
        expect(await node.says('wc -l < /srv/flushed; ls /sys/class/net | grep cni0')).toBe('3');
      },
    );

    test('a volume whose server does not answer is unmounted by force, after the others are flushed', async () => {
      await given(
        witness('engine'),
        `mount_nfs ${volume('a', 'nfs')}`,
        `mount_nfs ${volume('b', 'nfs')}`,
        program('/usr/local/bin/sync', 'case $1 in */pods/a/*) exec sleep 999 ;; esac'),
        program('/usr/local/bin/umount', 'echo umount "$@" >> /srv/notes; exec /bin/umount "$@"'),
      );
      const script = raw(stop.script.text.replace(`flush_mount ${flushS}`, 'flush_mount 3'));
      expect(await notesAfter({ ...stop, script })).toEqual([
        `umount ${volume('b', 'nfs')}`,
        `umount -f -l ${volume('a', 'nfs')}`,
        'engine 0 cni0',
        `volumes were unmounted by force, and may lack their last writes: ${volume('a', 'nfs')}`,
      ]);
    });

    test("until all nodes have unmounted, only the users of volumes end, also with the kubelet's root-dir", async () => {
      const [own, local, foreign] = [
        volume('app', 'csi', '/srv/kubelet'),
        volume('engine', 'local-volume', '/srv/kubelet'),
        volume('other'),
      ];
      const block = '/srv/kubelet/plugins/kubernetes.io/csi/volumeDevices/publish/pv/vm';
      await given(
        "mkdir -p /etc/rancher/k3s; echo 'kubelet-arg: [root-dir=/srv/kubelet]' > /etc/rancher/k3s/config.yaml",
        ...['app', 'vm', 'engine'].map((name) => pod(name, `trap 'note ${name}; exit' TERM`)),
        ...[own, local, foreign].map(attach),
        `mkdir -p $(dirname ${block}); touch ${block}; mount --bind /dev/null ${block}`,
      );
      const script = releaseVolumes(ownContainerd, 'attached');
      expect((await notesAfter({ ...stop, script })).toSorted()).toEqual(['app', 'vm']);
      expect(await node.says("grep -o '[^ ]*kubernetes.io[^ ]*' /proc/mounts")).toContain(foreign);
      expect(
        await node.says(`grep -F -e ${own} -e ${block} /proc/mounts; ls /sys/class/net | grep cni0`),
      ).toBe('cni0');
    });
  });
});
