import { type ShellScript, sh } from '../../core/shell.ts';
import { listed } from '../../core/words.ts';
import { type Run, waitUntil } from '../../engine/action.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { Installation } from '../facts/installation.ts';
import { askConfigFiles, type ConfigFiles, installedSettings } from '../node-view/host-settings.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askInstallation, askService } from '../node-view/queries.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { type Flannel, findLeftovers, flannel, isWrittenSince } from './facts/flannel.ts';
import { type SettingsRecord, settingsRecord } from './facts/settings-record.ts';
import { importsBeforeStart } from './import-watch.ts';

interface Observed extends ConfigFiles {
  readonly there: Installation;
  readonly service: InUse;
  readonly record: SettingsRecord | undefined;
  readonly flannel: Flannel;
}

/**
 * Flannel removes nothing of an earlier backend. Until the next boot, the old routes would carry pod traffic past WireGuard
 * unencrypted, and old and new pods would drop each other's large packets. The old flannel would restore what is removed, so this
 * follows the restart.
 */
export const k3sFlannelLeftoversStep = nodeStep<Observed>({
  name: 'k3s_flannel_leftovers',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'wave' } },
  summary:
    'After a change of flannel-backend, the interfaces and routes of the earlier backend are gone, and running pods have the MTU of the new backend.',
  does: 'clean up after the earlier flannel backend',
  alters: ['flannel'],
  look: (node) => ({
    ...askConfigFiles(askStable),
    there: askStable(askInstallation(node).fact),
    service: askStable(askService(node).fact),
    record: askStable(settingsRecord(node.role)),
    flannel: ask(flannel(node.settings.k3sServerLocation)),
  }),
  plan({ service, record, flannel: found, there, ...files }, node): Plan<Observed> {
    if (service.state !== 'active' || found.backend === undefined)
      return unchanged('k3s runs no flannel backend that fleet knows');
    const settings = installedSettings(there, files);
    const setting = (key: string): string | undefined => effectiveSetting(key, settings);
    // net-conf.json may be from an earlier start. An agent writes it before it is active, and a server possibly later.
    const configuresFlannel =
      node.role === 'agent'
        ? isWrittenSince(found.configuredAt, service.started)
        : setting('flannel-backend') !== 'none' &&
          setting('disable-agent') !== 'true' &&
          !setting('flannel-conf');
    if (!configuresFlannel) return unchanged('k3s does not configure flannel');
    const { k3sServerLocation, nodeReadyTimeoutS } = node.settings;
    // Without a recorded change, another MTU is the user's choice.
    const setsMtu = record !== undefined && setting('flannel-cni-conf') === undefined;
    const cleanUp: Run = {
      kind: 'run',
      what: 'remove the interfaces and routes of the earlier flannel backend',
      danger: 'none',
      script: cleanUpScript(k3sServerLocation, setsMtu),
    };
    const hasStarted = ({ startedAt }: Flannel): boolean => isWrittenSince(startedAt, service.started);
    const after = { flannel: { ...found, staleInterfaces: [], staleRoutes: [], staleMtus: [] } };
    if (!hasStarted(found)) {
      if (record === undefined) return unchanged('flannel has not started');
      // A server can be Ready before its flannel runs.
      const wait = waitUntil({
        what: 'flannel to start',
        fact: flannel(k3sServerLocation),
        holds: (now) => hasStarted(now) || 'it has not written its subnet.env yet',
        deadlineMs: nodeReadyTimeoutS * 1000,
        delay: importsBeforeStart(node),
      });
      return change('flannel is starting', [wait, cleanUp], { imperative: true, after });
    }
    const leftovers = [
      ...found.staleInterfaces,
      ...found.staleRoutes.map((destination) => `the route to ${destination}`),
      ...(setsMtu && found.staleMtus.length > 0 ? ['the MTU of running pods'] : []),
    ];
    return leftovers.length === 0
      ? unchanged('nothing is left of another flannel backend')
      : change(`an earlier flannel backend has left ${listed(leftovers)}`, [cleanUp], { after });
  },
});

/** The host end of a pod's interface comes last, because the fact reads that. BusyBox' ip cannot enter the pod's namespace. */
function cleanUpScript(dataFolder: string, setsMtu: boolean): ShellScript {
  const setMtu = sh`netns=$(ip -o link show "$1" 2> /dev/null | sed -n 's/.* link-netns \\([^ ]*\\).*/\\1/p')
  [ -z "$netns" ] || ip -n "$netns" link set eth0 mtu "$2"
  ip link set "$1" mtu "$2"`;
  return sh`stale_interface() { ip link delete "$1"; }
stale_route() { ip route delete "$1"; }
stale_mtu() {
  ${setsMtu ? setMtu : sh`:`}
}
${findLeftovers(dataFolder)}
true`;
}
