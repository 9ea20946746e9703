/** A cluster of the server s1 and two agents, with its disks and backups, as far as `decide` sees it. Each write is a file. */
import { Approval } from '../../../src/engine/approval/approval.ts';
import type { Backup } from '../../../src/k3s/backups/folder.ts';
import type { SavedVolume } from '../../../src/k3s/backups/format.ts';
import { directoriesIn } from '../../../src/k3s/backups/record.ts';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import { decide } from '../../../src/k3s/recovery/decide.ts';
import { describe } from '../../../src/k3s/recovery/describe.ts';
import { type Stage, stagesOf, type Way } from '../../../src/k3s/recovery/stages.ts';
import { type BackupWish, knownVolumes, volumesToHoldBack } from '../../../src/k3s/recovery/volume-stages.ts';
import type { Observation } from '../../../src/k3s/restore/observation.ts';
import { lossOf, type SavedDirectory } from '../../../src/k3s/volumes/rules/saved-directory.ts';
import { database, index } from '../backups/backups.ts';
import { recordedServer } from '../rules/identities-of.ts';
import { serverNode } from '../rules/seen-of.ts';
import { volumeOn } from '../volumes/objects.ts';
import { observedOf } from './observed-of.ts';

export const hosts = ['s1', 'a1', 'a2'] as const;

export interface Directory {
  bornMs: number;
  writtenMs: number;
  writes: Set<number>;
}

interface Volume {
  name: string;
  claim: string;
  path: string;
  node: string;
  createdMs: number;
}

interface Store {
  generation: string;
  volumes: Volume[];
  nodes: string[];
  /** Claims that no pod has used yet. */
  unbound: string[];
}

export interface Request {
  gone?: string[];
  claims?: string[];
}

/** The link that keeps the kubelet from making a directory. */
const blocked = 'blocked';

export class World {
  now = Date.parse('2027-01-01T00:00:00Z');
  machines = new Map(
    hosts.map((host) => [
      host as string,
      { isUp: true, hasK3s: true, disk: new Map<string, Directory | typeof blocked>() },
    ]),
  );
  store: Store | undefined = { generation: 'initial', volumes: [], nodes: [...hosts], unbound: [] };
  /** On the server, and in no snapshot. */
  saved: Record<string, SavedDirectory> = {};
  backups: Backup[] = [];
  snapshots = new Map<Backup, Store>();
  contents = new Map<SavedVolume, Set<number>>();
  excluded: string[] = [];
  /** The acknowledged writes that their application has not deleted, with their claims. */
  acknowledged = new Map<number, string>();
  #serial = 0;

  constructor(readonly isHostPath = false) {}

  tick() {
    this.now += 60_000;
    return this.now;
  }

  machine(host: string) {
    return this.machines.get(host) as NonNullable<ReturnType<World['machines']['get']>>;
  }

  volumeOf(claim: string) {
    return this.store?.volumes.find((one) => one.claim === claim);
  }

  directoryAt(host: string, path: string) {
    const found = this.machines.get(host)?.disk.get(path);
    return found === blocked ? undefined : found;
  }

  directoryOf(claim: string) {
    const volume = this.volumeOf(claim);
    return volume && this.directoryAt(volume.node, volume.path);
  }

  runs(host: string) {
    const { isUp, hasK3s } = this.machine(host);
    return isUp && hasK3s && this.store?.nodes.includes(host) === true;
  }

  #newDirectory(writes: Iterable<number> = []): Directory {
    return { bornMs: this.tick(), writtenMs: this.now, writes: new Set(writes) };
  }

  create(claim: string, node: string) {
    if (this.store === undefined || this.volumeOf(claim) || !this.runs(node)) return this;
    const name = `pvc-${++this.#serial}`;
    const path = `/storage/${name}_${claim.replace('/', '_')}`;
    this.machine(node).disk.set(path, this.#newDirectory());
    this.store.volumes.push({ name, claim, path, node, createdMs: this.now });
    return this.write(claim);
  }

  write(claim: string) {
    const volume = this.volumeOf(claim);
    if (volume === undefined || !this.runs(volume.node)) return this;
    const { disk } = this.machine(volume.node);
    if (this.isHostPath && !disk.has(volume.path)) disk.set(volume.path, this.#newDirectory());
    const directory = this.directoryOf(claim);
    if (directory === undefined) return this;
    directory.writes.add(++this.#serial);
    directory.writtenMs = this.tick();
    this.acknowledged.set(this.#serial, claim);
    return this;
  }

  /** As a mail queue does. */
  empty(claim: string) {
    const directory = this.directoryOf(claim);
    if (directory === undefined || !this.runs(this.volumeOf(claim)?.node ?? '')) return this;
    for (const write of directory.writes) this.acknowledged.delete(write);
    Object.assign(directory, { writes: new Set(), writtenMs: this.tick() });
    return this;
  }

  delete(claim: string) {
    const volume = this.volumeOf(claim);
    if (this.store === undefined || volume === undefined || !this.runs(volume.node)) return this;
    for (const [write, owner] of this.acknowledged) if (owner === claim) this.acknowledged.delete(write);
    this.machine(volume.node).disk.delete(volume.path);
    this.store.volumes = this.store.volumes.filter((one) => one !== volume);
    return this;
  }

  move(claim: string, node: string) {
    const [volume, directory] = [this.volumeOf(claim), this.directoryOf(claim)];
    if (!volume || !directory || volume.node === node || !this.runs(node) || !this.runs(volume.node))
      return this;
    if (this.#judge(volume, this.saved).loss !== undefined || this.machine(node).disk.has(volume.path))
      return this;
    this.machine(volume.node).disk.delete(volume.path);
    this.machine(node).disk.set(volume.path, { ...directory, bornMs: this.tick() });
    Object.assign(volume, { node, createdMs: this.tick() });
    return this;
  }

  /** The disk of its volumes, while the system stays. */
  loseVolumes(host: string) {
    this.machine(host).disk.clear();
    return this;
  }

  /** A new machine takes its place. */
  wipe(host: string) {
    Object.assign(this.machine(host), { isUp: true, hasK3s: false, disk: new Map() });
    if (host === 's1') [this.store, this.saved] = [undefined, {}];
    return this;
  }

  switchOff(host: string, isUp = false) {
    this.machine(host).isUp = isUp;
    return this;
  }

  #judge(
    { name, claim, path, node: host, createdMs = 0 }: Omit<Volume, 'createdMs'> & { createdMs?: number },
    known: World['saved'],
  ) {
    const found = this.directoryAt(host, path);
    const directory = found && {
      inode: '1',
      bornS: found.bornMs / 1000,
      hasOldTimes: false,
      isEmpty: found.writes.size === 0,
    };
    const saved = known[name];
    return {
      name,
      claim,
      path,
      host,
      directory,
      saved,
      loss: lossOf(directory, this.excluded.includes(claim) ? undefined : saved, createdMs / 1000),
    };
  }

  save(isFormat1 = false) {
    if (this.store === undefined || !this.runs('s1')) return this;
    const createdAt = new Date(this.tick()).toISOString();
    const wanted = this.store.volumes.filter(({ claim }) => !this.excluded.includes(claim));
    const good = wanted.filter(
      (one) => this.runs(one.node) && this.#judge(one, this.saved).loss === undefined,
    );
    const volumes = good.map(({ name, claim, path, node }): SavedVolume => {
      const { bornMs, writes } = this.directoryAt(node, path) as Directory;
      const directory = isFormat1
        ? undefined
        : { inode: '1', bornS: bornMs / 1000, origin: name, writtenAtS: [] };
      const saved = {
        ...database,
        name,
        claim,
        path,
        node,
        directory,
        files: writes.size,
        isHostPath: this.isHostPath,
      };
      if (directory !== undefined) this.saved[name] = directory;
      this.contents.set(saved, new Set(writes));
      return saved;
    });
    const backup: Backup = {
      ...index,
      name: createdAt,
      createdAt,
      path: `/backup/${createdAt}`,
      cluster: { name: 'shop', id: 'uid', generation: this.store.generation },
      nodes: hosts.map((host) => ({ host, node: host })),
      volumes,
      failed: wanted.filter((one) => !good.includes(one)).map(({ claim }) => claim),
      leftOut: this.store.volumes.filter((one) => !wanted.includes(one)).map(({ claim }) => claim),
      unsaved: isFormat1
        ? undefined
        : this.store.volumes
            .filter((one) => !good.includes(one))
            .map((one) => ({ ...one, isHostPath: this.isHostPath })),
      damaged: [],
    };
    this.snapshots.set(backup, structuredClone(this.store));
    this.backups.unshift(backup);
    return this;
  }

  observation(): Observation {
    const { store } = this;
    const base = observedOf([{}]);
    const machineOf = (host: string) => {
      const { hasK3s } = this.machine(host);
      return {
        host,
        node: host,
        isInstalled: hasK3s,
        isStopped: false,
        hasJoined: hasK3s,
        isNodeReady: this.runs(host),
        hasNodeAddress: true,
      };
    };
    const server = recordedServer('s1', { generation: store?.generation });
    const blank = {
      ...server,
      isInstalled: false,
      running: false,
      found: [],
      member: undefined,
      ca: undefined,
      record: undefined,
    };
    const agents = hosts.slice(1);
    return {
      ...base,
      identity: identifyCluster(new Map([['s1', store === undefined ? blank : server]])),
      servers: base.servers.map((one) => ({ ...one, ...machineOf('s1'), isReady: store !== undefined })),
      agents: agents.filter((host) => this.machine(host).isUp).map(machineOf),
      silent: agents.flatMap((host) =>
        this.machine(host).isUp ? [] : { host, node: host, addresses: [], isServer: false },
      ),
      nodes: store?.nodes.map((name) => ({ ...serverNode(name), ready: this.runs(name) })),
    };
  }

  wish({ gone, claims = [] }: Request, followsReset = false): BackupWish & Pick<Request, 'gone'> {
    const { store } = this;
    const backups = this.backups as [Backup, ...Backup[]];
    const manifestOf = (name: string) => {
      const { manifest } = volumeOn('a1', name);
      return {
        ...manifest,
        metadata: { ...manifest.metadata, name },
        spec: { ...manifest.spec, hostPath: this.isHostPath ? { path: '' } : undefined },
      };
    };
    const storage = store && {
      volumes: store.volumes.map((one) => ({
        ...volumeOn(one.node, one.name),
        ...one,
        manifest: manifestOf(one.name),
      })),
      pinned: store.volumes.map(
        ({ name, createdMs }) => ({ name, createdAt: new Date(createdMs).toISOString() }) as never,
      ),
      claims: [
        ...store.volumes.map(({ claim, name }) => ({ claim, volume: name, isLost: false })),
        ...store.unbound.map((claim) => ({
          claim,
          volume: '',
          isLost: false,
          blank: manifestOf(`pvc-new${this.#serial}`),
        })),
      ],
      scheduling: { pods: [] } as never,
    };
    const volumes = knownVolumes({ storage, backups });
    const reachable = hosts.filter((host) => this.machine(host).isUp);
    const measured = reachable.flatMap((host) =>
      [...this.machine(host).disk].flatMap(([path, one]) =>
        one === blocked
          ? []
          : {
              host,
              path,
              isEmpty: one.writes.size === 0,
              usedBytes: 4096,
              writtenAtMs: one.writtenMs,
              bornAtMs: one.bornMs,
            },
      ),
    );
    const isOwned = ({ host, path }: { host: string; path: string }) =>
      volumes.some((one) => one.node === host && one.path === path);
    const known = { ...directoriesIn(backups), ...this.saved };
    return {
      command: 'backup restore',
      gone,
      backups,
      claims: claims.map((pattern) => ({ pattern })),
      isExcluded: (claim) => this.excluded.includes(claim),
      followsReset,
      isRecorded: true,
      leases: { renewed: [], silent: [...hosts] },
      storage,
      parent: '/storage',
      judged: volumes
        .filter(({ node }) => this.machine(node).isUp)
        .map((one) =>
          this.#judge(
            { ...one, createdMs: store?.volumes.find(({ name }) => name === one.name)?.createdMs },
            known,
          ),
        ),
      spares: measured.filter((one) => !isOwned(one)),
      rivals: store === undefined ? measured.filter(isOwned) : [],
      nowMs: this.now,
    };
  }

  decide(request: Request = {}, followsReset = false): Way {
    return decide(this.observation(), this.wish(request, followsReset));
  }

  dangersOf({ stages }: Way) {
    return stages.flatMap((stage) => describe(stage, this.now).dangers);
  }

  #setAside(host: string, { name, path }: { name: string; path: string }) {
    const { disk } = this.machine(host);
    const present = this.directoryAt(host, path);
    if (present?.writes.size) disk.set(`/storage/${name}.before-restore-${this.tick()}`, present);
    disk.set(path, blocked);
  }

  #apply(stage: Stage) {
    if (stage.kind === 'reset' && stage.data === 'snapshot') {
      this.store = {
        ...structuredClone(this.snapshots.get(stage.backup as Backup) as Store),
        generation: `g${this.tick()}`,
      };
      this.machine('s1').hasK3s = true;
    }
    const store = this.store as Store;
    if (stage.kind === 'delete node') store.nodes = store.nodes.filter((node) => node !== stage.node);
    if (stage.kind === 'join') {
      this.machine(stage.host).hasK3s = true;
      store.nodes = [...new Set([...store.nodes, stage.host])];
    }
    if (stage.kind !== 'fill' && stage.kind !== 'bind') return;
    const { name, claim, path } = stage.volume;
    const place =
      stage.kind === 'bind'
        ? { node: stage.spare.host, path: stage.spare.path }
        : { node: stage.host ?? 's1', path };
    if (stage.kind === 'fill') {
      this.#setAside(place.node, stage.volume);
      const directory = this.#newDirectory(
        stage.because === 'excluded' ? [] : this.contents.get(stage.copy?.saved as SavedVolume),
      );
      this.machine(place.node).disk.set(path, directory);
      this.saved[name] = { inode: '1', bornS: directory.bornMs / 1000, origin: name, writtenAtS: [] };
    }
    const present = store.volumes.find((one) => one.name === name);
    if (present?.node === place.node && present.path === place.path) return;
    store.volumes = [
      ...store.volumes.filter((one) => one !== present),
      { name, claim, ...place, createdMs: this.tick() },
    ];
  }

  /** Yields after each change, where fleet may be killed and applications may write. It stops at a danger that the plan did not have. */
  *restoring(request: Request, plan: Way): Generator<void, Way | 'not planned' | 'has got data'> {
    const approval = new Approval([
      { kind: 'stages-planned', stages: [{ stage: '', host: '', text: '', dangers: this.dangersOf(plan) }] },
    ]);
    for (const volume of volumesToHoldBack(plan)) {
      if (!volume.mayHaveData && this.directoryAt(volume.host, volume.path)?.writes.size)
        return 'has got data';
      yield this.#setAside(volume.host, volume);
    }
    let way = plan;
    for (const kinds of [['reset'], ['delete node', 'join'], ['fill', 'bind']] as const) {
      if (kinds[0] !== 'reset') way = this.decide(request, stagesOf(plan, 'reset').length > 0);
      if (approval.unnamed(this.dangersOf(way)).length > 0) return 'not planned';
      for (const stage of stagesOf<Stage['kind']>(way, ...kinds)) {
        // As the script that sets a directory aside checks it.
        const isUnnamed = stage.kind === 'fill' && stage.because !== 'named';
        if (isUnnamed && this.directoryAt(stage.host ?? '', stage.volume.path)?.writes.size)
          return 'has got data';
        yield this.#apply(stage);
      }
    }
    return way;
  }

  /** Without an interruption. */
  restore(request: Request = {}) {
    const steps = this.restoring(request, this.decide(request));
    for (;;) {
      const { done, value } = steps.next();
      if (done) return value;
    }
  }
}
