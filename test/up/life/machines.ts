/** The machines of a cluster whose servers have their data on a disk of its own, and what can happen to them without fleet. */
import { randomUUID } from 'node:crypto';
import { k3sArtifacts, realReleases, testedReleases } from '../../fleet/k3s-artifacts.ts';
import type { NodesWanted } from '../../fleet/nodes.ts';
import { serverFolder, withoutAddons } from '../follow-advice.ts';
import { type Lab, on, startLab } from '../lab.ts';
import type { Objects } from './ledger.ts';

export const mountPoint = '/var/lib/rancher';
/** Above the size of a cluster without workloads. */
export const smallQuotaBytes = realReleases() === undefined ? 2_000_000 : 16_000_000;
const badSettings = '/etc/rancher/k3s/config.yaml.d/99-bad.yaml';
const serverConfig = `${withoutAddons}\nsecrets-encryption: true`;
/** What a hypervisor would put back, apart from the files of the agent. */
const diskFiles = `${serverFolder} /etc/rancher/k3s /etc/systemd/system/k3s.service.env`;
const k3sBootMs = 15_000;
const kubectl = 'k3s kubectl --request-timeout=5s';

/** The objects in any text that names them. */
export function objectsIn(text: string): Objects {
  return [...new Set([...text.matchAll(/\bobject-(\d+)/g)].map(([, number]) => Number(number)))];
}

export class Machines implements AsyncDisposable {
  readonly off = new Set<string>();
  readonly servers: readonly string[];
  readonly hosts: readonly string[];
  #vars: Readonly<Record<string, unknown>> = {};

  private constructor(readonly lab: Lab) {
    this.servers = lab.nodes.servers.map(({ name }) => name);
    this.hosts = lab.nodes.nodes.map(({ name }) => name);
  }

  /** Without k3s. @param upgrade the release that the test upgrades to */
  static async start(desired: NodesWanted, upgrade = testedReleases.minor): Promise<Machines> {
    const { directory } = await k3sArtifacts([testedReleases.first, upgrade]);
    const vars = { airgap_dir: directory, token: null, server_config_yaml: serverConfig, ...desired.vars };
    const machines = new Machines(await startLab({ user: 'root', ...desired, vars }));
    const fstab = `/srv/disk ${mountPoint} none bind,nofail 0 0`;
    await machines.onEach(
      machines.servers,
      `mkdir -p /srv/disk ${mountPoint} && echo '${fstab}' >> /etc/fstab && mount ${mountPoint}`,
    );
    return machines;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.lab.stop();
  }

  async onEach(hosts: readonly string[], script: string): Promise<readonly string[]> {
    return Promise.all(hosts.filter((host) => !this.off.has(host)).map((host) => on(this.lab, host, script)));
  }

  async powerOff(hosts: readonly string[]): Promise<void> {
    const running = hosts.filter((host) => !this.off.has(host));
    for (const host of running) this.off.add(host);
    await Promise.all(running.map((host) => this.lab.nodes.kill(this.lab.nodes.node(host))));
  }

  async powerOn(hosts: readonly string[] = [...this.off]): Promise<void> {
    await Promise.all(hosts.map((host) => this.#start(host)));
    for (const host of hosts) this.off.delete(host);
  }

  /** systemd never finishes a boot while k3s waits for a server that is off or held. */
  async #start(host: string): Promise<void> {
    const { nodes } = this.lab;
    const node = nodes.node(host);
    await nodes.start(node, k3sBootMs).catch(async () => {
      const waitsForK3s = "systemctl is-active ssh && systemctl list-jobs | grep 'k3s.* running'";
      if ((await nodes.exec(node, waitsForK3s)).code !== 0) await nodes.untilReady(node);
    });
  }

  /** After a power cut. */
  async boot(hosts: readonly string[]): Promise<void> {
    await this.powerOff(hosts);
    await this.powerOn(hosts);
  }

  /** Earlier edits stay. */
  async editInventory(vars: Readonly<Record<string, unknown>> = {}): Promise<void> {
    this.#vars = { ...this.#vars, ...vars };
    await this.lab.nodes.writeInventory(this.#vars);
  }

  async setQuota(bytes: number): Promise<void> {
    await this.editInventory({
      server_config_yaml: `${serverConfig}\netcd-arg: [quota-backend-bytes=${bytes}]`,
    });
  }

  /** Writes through all servers, until each has refused or etcd has this size. */
  async fillEtcd(bytes = Number.MAX_SAFE_INTEGER): Promise<void> {
    await this.onEach(
      this.servers,
      `head -c 200000 /dev/urandom > /tmp/filling
       while curl -s 127.0.0.1:2381/metrics | awk '/^etcd_mvcc_db_total_size_in_bytes/ { exit $2 >= ${bytes} }' &&
         ${kubectl} create configmap filling-$(date +%s%N) --from-file /tmp/filling; do :; done`,
    );
  }

  /** Which members of a full etcd raise the alarm is a matter of chance. Needs a real k3s. */
  async raiseAlarmOfFormerMember(): Promise<void> {
    const alarm = JSON.stringify({ action: 'ACTIVATE', memberID: '77', alarm: 'NOSPACE' });
    await on(
      this.lab,
      'server-1',
      `cd ${serverFolder}/tls/etcd; curl -sf --cacert server-ca.crt --cert client.crt --key client.key -d '${alarm}' https://127.0.0.1:2382/v3/maintenance/alarm`,
    );
  }

  /** As from another DHCP server after a power cut. The inventory gets the new addresses. */
  async changeAddresses(hosts: readonly string[]): Promise<void> {
    const { nodes } = this.lab;
    await this.powerOff(hosts);
    for (const host of hosts) await nodes.changeAddress(nodes.node(host));
    await this.powerOn(hosts);
    await nodes.writeKnownHosts();
    await this.editInventory();
  }

  async backUpDisk(servers: readonly string[]): Promise<void> {
    await this.onEach(
      servers,
      `systemctl stop k3s; tar -cPSf /root/disk.tar ${diskFiles} && systemctl start k3s`,
    );
  }

  async putDiskBack(servers: readonly string[]): Promise<void> {
    await this.onEach(
      servers,
      `systemctl stop k3s; rm -r ${diskFiles} && tar -xPf /root/disk.tar && systemctl start --no-block k3s`,
    );
  }

  /** Whether the next boots mount the disks of these servers. */
  async mountAtBoot(servers: readonly string[], isMounted: boolean): Promise<void> {
    await this.onEach(
      servers,
      `sed -i 's/ bind,no[a-z]* / bind,${isMounted ? 'nofail' : 'noauto'} /' /etc/fstab`,
    );
  }

  /** As when the data was copied to its disk, and never deleted from the root file system. */
  async copyBeneathMount(server: string): Promise<void> {
    await on(
      this.lab,
      server,
      `k3s-killall.sh > /dev/null 2>&1; umount ${mountPoint} && cp -a /srv/disk/. ${mountPoint} && mount ${mountPoint} && systemctl start k3s`,
    );
  }

  /** The snapshots and the credentials stay. */
  async loseDatabase(servers: readonly string[]): Promise<void> {
    await this.onEach(servers, `systemctl stop k3s; cd ${serverFolder}/db && rm -rf etcd state.db*`);
    await this.boot(servers);
  }

  /** While the work runs, k3s on this server neither starts nor restores a snapshot. */
  async whileBroken<Value>(server: string, work: () => Promise<Value>): Promise<Value> {
    await on(
      this.lab,
      server,
      `mkdir -p $(dirname ${badSettings}); echo 'cluster-cidr: bad' > ${badSettings}`,
    );
    const value = await work();
    await on(this.lab, server, `rm ${badSettings}`);
    return value;
  }

  /** The server that has each snapshot. */
  async snapshots(): Promise<ReadonlyMap<string, string>> {
    const lists = await Promise.all(
      this.servers.map(async (server) => {
        const [list = ''] = await this.onEach([server], `ls ${serverFolder}/db/snapshots 2> /dev/null; true`);
        return list
          .split('\n')
          .flatMap((name) => (/-\d{10}(\.sqlite\.tar)?$/.test(name) ? [[name, server] as const] : []));
      }),
    );
    return new Map(lists.flat());
  }

  /** `undefined` if its API does not answer. */
  async objectsOn(server: string): Promise<Objects | undefined> {
    const { nodes } = this.lab;
    const { code, stdout } = await nodes.exec(nodes.node(server), `${kubectl} get --raw /api/v1/namespaces`);
    return code === 0 ? objectsIn(stdout) : undefined;
  }

  /** Those that see a write to the first one. Two halves of a cluster can have equal objects. */
  async sharingDatastore(servers: readonly string[]): Promise<readonly string[]> {
    if (servers.length < 2) return servers;
    const label = randomUUID();
    await this.onEach(servers.slice(0, 1), `${kubectl} label --overwrite namespace default probe=${label}`);
    const answers = await this.onEach(servers, `${kubectl} get --raw /api/v1/namespaces/default`);
    return servers.filter((_, index) => answers[index]?.includes(label));
  }

  /** Whether the server has acknowledged it. */
  async write(server: string, number: number): Promise<boolean> {
    const { nodes } = this.lab;
    return (await nodes.exec(nodes.node(server), `${kubectl} create namespace object-${number}`)).code === 0;
  }
}
