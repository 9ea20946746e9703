import { declareError } from '../core/declare-error.ts';
import { formatDeadline } from '../core/duration-text.ts';
import { flagTimeMalformed } from '../core/error-codes.ts';
import { count, nameList, oneLine } from '../core/wording.ts';

/** The URL of Redis, without user and password. */
interface AtRedis {
  readonly url: string;
}

const url = 'redis://queue.example.com:6379';

const urlFlaws = {
  scheme: 'it begins with neither redis:// nor rediss://',
  host: 'its host or port is missing or invalid',
  query: 'it has a "?" or "#"',
  path: 'its path is not the number of a database',
  escape: 'a "%" in its user or password begins no escape',
};

export type UrlFlaw = keyof typeof urlFlaws;

export const invalidQueueUrl = declareError('QUEUE_ADDRESS', {
  explanation:
    'The URL of the queue cannot be parsed. The error does not quote it, because it may contain a password.',
  message: ({ origin, flaw }: { origin: string; flaw: UrlFlaw }) =>
    `${origin} is not the URL of a Redis server: ${urlFlaws[flaw]}`,
  fix: 'Write redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS. In a password, write / ? # % as %2F %3F %23 %25.',
  example: { origin: 'FLEET_QUEUE', flaw: 'scheme' },
});

export const redisUnreachable = declareError('QUEUE_UNREACHABLE', {
  explanation:
    'A command or a worker cannot connect to the Redis server of the queue, or gets no response from it.',
  message: ({ url, reason }: AtRedis & { reason: string; usesTls: boolean; isCertificate: boolean }) =>
    `cannot connect to Redis at ${url}: ${oneLine(reason)}`,
  fix: ({ usesTls, isCertificate }) =>
    isCertificate
      ? 'Use a name that the certificate has, and name a private CA with NODE_EXTRA_CA_CERTS=FILE.'
      : `Check that Redis runs there, and whether it needs ${usesTls ? 'redis:// without' : 'rediss:// for'} TLS.`,
  example: { url, reason: 'nothing listens there', usesTls: false, isCertificate: false },
});

export const redisTimedOut = redisUnreachable.variant({
  message: ({ url, timeoutMs, reason }: AtRedis & { timeoutMs: number; reason?: string }) =>
    `Redis at ${url} has not answered for ${formatDeadline(timeoutMs)}${reason === undefined ? '' : `: ${oneLine(reason)}`}`,
  fix: 'Start Redis, and run the same command again: it continues. Until then, workers finish the wave in work.',
  example: { url, timeoutMs: 600_000 },
});

export const workerLostRedis = redisUnreachable.variant({
  message: ({ url, reason }: AtRedis & { reason: string }) =>
    `the worker has a problem with Redis at ${url}: ${reason}`,
  fix: 'Check Redis and the network. The worker keeps trying.',
  example: { url, reason: 'the connection was reset' },
});

export const redisLoginRefused = declareError('QUEUE_LOGIN', {
  explanation: 'The Redis server of the queue requires credentials that its URL does not have.',
  message: ({ url }: AtRedis) =>
    `Redis at ${url} refuses the login: the user or password is missing or wrong`,
  fix: 'Put both into the URL: FLEET_QUEUE=redis://USER:PASSWORD@HOST.',
  example: { url },
});

export const redisCommandRefused = declareError('QUEUE_REFUSED', {
  explanation:
    'The Redis server of the queue responded with an error, for example because it is out of memory or the user lacks a permission.',
  message: ({ url, reply }: AtRedis & { reply: string }) => `Redis at ${url} refuses a command: ${reply}`,
  fix: 'Check the memory and disk of Redis, and that the user has the ACL rules ~fleet:* +@all -@dangerous +info +client|setname.',
  example: { url, reply: "OOM command not allowed when used memory > 'maxmemory'." },
});

export const redisTooOld = declareError('QUEUE_VERSION', {
  explanation: 'The Redis server is too old for the queue.',
  message: ({ url, version }: AtRedis & { version: string }) =>
    `Redis at ${url} has version ${version}, and fleet needs 6.2 or newer`,
  fix: 'Upgrade Redis, or use Valkey.',
  example: { url, version: '6.0.16' },
});

export const redisEvictsKeys = declareError('QUEUE_SETTING', {
  explanation: 'The queue needs a Redis primary that evicts no keys and is not part of a Redis Cluster.',
  message: ({ url, policy }: AtRedis & { policy: string }) =>
    `Redis at ${url} may delete jobs when its memory is full: maxmemory-policy is ${oneLine(policy)}`,
  fix: 'Set `maxmemory-policy noeviction` in redis.conf, and restart Redis.',
  example: { url, policy: 'allkeys-lru' },
});

export const redisNotPrimary = redisEvictsKeys.variant({
  message: ({ url, isReplica }: AtRedis & { isReplica: boolean }) =>
    `Redis at ${url} is ${isReplica ? 'a replica' : 'part of a Redis Cluster'}`,
  fix: 'Use the address of a primary with `cluster-enabled no`.',
  example: { url, isReplica: true },
});

export const redisNotPersistent = declareError('QUEUE_NOT_PERSISTENT', {
  explanation: 'The Redis server of the queue writes no append-only file.',
  message: ({ url }: AtRedis) => `Redis at ${url} loses its recent jobs when it restarts: appendonly is off`,
  fix: 'Run `CONFIG SET appendonly yes`, and set `appendonly yes` in redis.conf.',
  example: { url },
});

export const redisLostData = declareError('QUEUE_DATA_LOST', {
  explanation:
    'Redis restarted without its data during a command. The command adds its unfinished jobs again.',
  message: ({ url }: AtRedis) => `Redis at ${url} has lost its data; the open jobs are made anew`,
  fix: 'Set `appendonly yes` in redis.conf, and keep the directory of Redis over restarts.',
  example: { url },
});

export const filesNotCommitted = declareError('NOT_COMMITTED', {
  explanation: 'A job names a commit, and a selected cluster uses files that differ from that commit.',
  message: ({ files }: { files: readonly string[] }) =>
    `workers use only what is committed, and these files are not: ${nameList(files)}`,
  fix: 'Commit them, and push the commit to the branch of the workers.',
  example: { files: ['clusters/shop.yml'] },
});

export const inventoryNotInGit = declareError('INVENTORY_NOT_IN_GIT', {
  explanation:
    'Workers read inventories from their clone, so all inventories of a queue must be in one git repository.',
  message: ({ path, repository }: { path: string; repository: string }) =>
    `the inventory ${path} is not a file or directory of the git repository ${repository}`,
  fix: 'Keep all inventories in one repository, and start `fleet worker` in a clone of it.',
  example: { path: '../lab.yml', repository: '/srv/clusters' },
});

export const branchMissing = declareError('GIT_BRANCH', {
  explanation:
    'The clone of a worker has no branch checked out, or lacks the branch of --branch; or HEAD fits several branches that have workers.',
  message: ({ clone, branch }: { clone: string; branch?: string }) =>
    branch === undefined
      ? `no branch is checked out in ${clone}`
      : `there is no branch ${JSON.stringify(branch)} in ${clone}`,
  fix: 'Name the branch whose commits the worker takes: --branch main.',
  example: { clone: '/srv/clusters' },
});

export const branchAmbiguous = branchMissing.variant({
  message: ({ branches }: { branches: readonly string[] }) =>
    `HEAD may belong to several branches with workers: ${nameList(branches.map(oneLine))}`,
  fix: 'Check out the branch whose workers should run the jobs.',
  example: { branches: ['main', 'staging'] },
});

export const branchUnreachable = declareError('BRANCH_UNREACHABLE', {
  explanation: 'A worker fetches its branch before it changes a cluster, and the fetch failed.',
  message: ({ branch, cause }: { branch: string; cause: { readonly message: string } }) =>
    `the worker cannot check the branch ${oneLine(branch)} for newer commits: ${cause.message}`,
  fix: 'Restore its access to the git remote, then run the same command again.',
  example: { branch: 'main', cause: { message: 'Could not resolve host: git.example.com' } },
});

export const commitNotOnBranch = declareError('COMMIT_NOT_ON_BRANCH', {
  explanation: "The commit of a job is not in the first-parent history of the worker's branch.",
  message: ({ branch, commit }: { branch: string; commit: string }) =>
    `the worker takes only commits of the branch ${oneLine(branch)}, and ${commit.slice(0, 12)} is none`,
  fix: ({ branch }) => `Push the commit to ${oneLine(branch)}, or check that branch out and pull it.`,
  example: { branch: 'main', commit: '3f2a9c1d7e4b' },
});

interface OutdatedCommit {
  readonly cluster: string;
  readonly commit: string;
  readonly tip: { readonly branch: string; readonly commit: string };
  readonly file: string;
}

export const commitOutdated = declareError('COMMIT_OUTDATED', {
  explanation:
    'A newer commit of the branch has changed a file of the cluster, and the job would undo that change.',
  message: ({ cluster, commit, tip, file }: OutdatedCommit) =>
    `the commit ${commit.slice(0, 12)} is outdated for ${oneLine(cluster)}: the branch ${oneLine(tip.branch)} is at ${tip.commit.slice(0, 12)}, where ${oneLine(file)} has changed`,
  fix: 'Pull the branch, and run the command again. To go back, revert the newer commits and push.',
  example: {
    cluster: 'shop',
    commit: '3f2a9c1d7e4b',
    tip: { branch: 'main', commit: 'b81e05c6a9d2' },
    file: 'clusters/shop.yml',
  },
});

interface UnservedJob {
  readonly operation: string;
  readonly cluster: string;
  readonly inventory: string;
  readonly timeoutMs: number;
  /** The branch and repository, as `sourceText` names them. */
  readonly source?: string;
  /** The pools that have workers. `source` is set if it is not the job's. */
  readonly pools: readonly {
    readonly clusters: string;
    readonly inventories: readonly string[];
    readonly operations: readonly string[];
    readonly source?: string;
  }[];
}

function onSource(source: string | undefined): string {
  return source === undefined ? '' : ` on ${source}`;
}

export const noWorker = declareError('NO_WORKER', {
  explanation: 'No worker took a job before the queue timeout.',
  message: ({ operation, cluster, inventory, timeoutMs }: UnservedJob) =>
    `no worker for ${operation} on ${oneLine(cluster)} in ${oneLine(inventory)} was there within ${formatDeadline(timeoutMs)}`,
  fix: ({ source, pools }) => {
    const others = pools.map((pool) =>
      oneLine(
        `${pool.clusters} in ${pool.inventories.join(' ')} (${pool.operations.join(' ')})${onSource(pool.source)}`,
      ),
    );
    return `Start \`fleet worker\`${onSource(source)} where it reaches the cluster, or raise --queue-timeout.${others.length === 0 ? '' : ` There are workers for: ${nameList(others)}.`}`;
  },
  example: {
    operation: 'up',
    cluster: 'shop',
    inventory: 'clusters/shop.yml',
    timeoutMs: 600_000,
    source: 'main of git.example.com/ops/clusters',
    pools: [],
  },
});

export const jobNotTaken = noWorker.variant({
  message: ({ cluster, timeoutMs }: { cluster: string; timeoutMs: number; queue: string }) =>
    `the workers did not take the job for ${oneLine(cluster)} within ${formatDeadline(timeoutMs)}, although they are idle`,
  fix: ({ queue }) => `Check whether the queue ${queue} is paused, and read the logs of its workers.`,
  example: { cluster: 'shop', timeoutMs: 600_000, queue: 'all-1f3a5c7e' },
});

export const clusterBusy = declareError('CLUSTER_BUSY', {
  explanation: 'A cluster has one job at a time, and an earlier job was still open at the queue timeout.',
  message: ({ cluster, timeoutMs }: { cluster: string; timeoutMs: number }) =>
    `another job on ${oneLine(cluster)} did not end within ${formatDeadline(timeoutMs)}`,
  fix: 'Run the same command again when that job has ended, or raise --queue-timeout.',
  example: { cluster: 'shop', timeoutMs: 600_000 },
});

export const jobUnfinished = declareError('WORKER_LOST', {
  explanation: 'A job has no result, because its workers or their processes ended while they ran it.',
  message: ({ reason }: { reason: string }) => `no worker has finished the job: ${oneLine(reason)}`,
  fix: 'Read the logs of the workers, then run the same command again.',
  example: { reason: 'job stalled more than allowable limit' },
});

export const jobProcessEnded = jobUnfinished.variant({
  message: ({ reason }: { reason: string }) => `the worker's process for this job has ended: ${reason}`,
  fix: 'Read the log of the worker, and check its memory. The same command continues.',
  example: { reason: 'signal SIGKILL' },
});

const refusesJob = 'the worker refuses the job';

function useSameVersion({ version }: { version: string }): string {
  return `Use the same version of fleet everywhere: the worker has ${version}.`;
}

export const jobFormatUnknown = declareError('JOB_REFUSED', {
  explanation:
    'A worker got a job from another version of fleet, or one that its -i, --cluster and --operations do not allow.',
  message: ({ format }: { format: number; version: string }) =>
    `${refusesJob}: it reads only jobs up to format ${format}`,
  fix: useSameVersion,
  example: { format: 2, version: '0.1.0' },
});

export const jobInvalid = jobFormatUnknown.variant({
  message: ({ reason }: { reason: string; version: string }) => `${refusesJob}: ${reason}`,
  fix: useSameVersion,
  example: { reason: '/commit: Expected string', version: '0.1.0' },
});

export const clusterNotServed = jobFormatUnknown.variant({
  message: ({ cluster, inventory }: { cluster: string; inventory: string }) =>
    `${refusesJob}: ${oneLine(cluster)} in ${oneLine(inventory)} is not one of its clusters`,
  fix: 'Check -i and --cluster of the worker.',
  example: { cluster: 'shop', inventory: 'clusters/shop.yml' },
});

export const operationNotServed = jobFormatUnknown.variant({
  message: ({ operation }: { operation: string }) => `${refusesJob}: it was not started for ${operation}`,
  fix: ({ operation }) => `Add ${operation} to its --operations.`,
  example: { operation: 'upgrade' },
});

export const unknownOperation = flagTimeMalformed.variant({
  message: ({ name, operations }: { name: string; operations: readonly string[] }) =>
    `--operations takes some of ${operations.join(', ')}, not ${JSON.stringify(name)}`,
  fix: 'Write for example --operations plan,status,drift.',
  example: { name: 'reset', operations: ['up', 'upgrade', 'plan', 'status', 'drift'] },
});

export const rolloutRunning = declareError('ROLLOUT_RUNNING', {
  explanation: 'Another command is still running a wave with some of the selected clusters.',
  message: ({ owner, clusters }: { owner: string; clusters: readonly string[] }) =>
    `${oneLine(owner)} is changing ${nameList(clusters.map(oneLine))}`,
  fix: 'Wait until it has ended, or stop it with Ctrl-C.',
  example: { owner: 'fleet up of ops@ci1', clusters: ['shop'] },
});

export interface FailedCluster {
  readonly name: string;
  /** From a worker, which may have another version of fleet. */
  readonly code: string | undefined;
}

export const waveHadFailures = declareError('WAVE_HAD_FAILURES', {
  explanation: 'Workers continued the wave of a command that had ended, and some of its clusters failed.',
  message: ({ owner, failed }: { owner: string; failed: readonly FailedCluster[] }) => {
    const clusters = failed.map(({ name, code }) => oneLine(`${name} (${code})`));
    return `${count(failed.length, 'cluster')} failed in the wave that ${oneLine(owner)} left to the workers: ${nameList(clusters, 20)}`;
  },
  fix: 'Nothing: this run tries them again if it selects them.',
  example: { owner: 'fleet up of ops@ci1', failed: [{ name: 'shop', code: 'HOST_UNREACHABLE' }] },
});
