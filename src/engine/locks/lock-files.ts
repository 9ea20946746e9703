/** On a tmpfs: a reboot ends every lock. All users may pass through it, so that tasks with `become_user` can check the lock. */
export const runtimeDirectory = '/run/fleet';

/** Has the files `owner`, and `beat` in seconds since the epoch. Earlier releases know only these. */
export const lockDirectory = `${runtimeDirectory}/lock`;

/** The owner that released the lock last. It stays, for a run that slept through the whole of another. */
export const lastOwnerFile = `${runtimeDirectory}/last-owner`;

/** Has each run's lease file, and a file `RUN.NAME.action` for each of its shells. */
export const runsDirectory = `${runtimeDirectory}/runs`;

/** Where jobs that outlive a connection keep their script and output. Only root can read it. */
export const jobsDirectory = `${runtimeDirectory}/jobs`;

/** Has the host's uptime, in hundredths of a second, until which the run may begin actions. */
export function leaseFile(runId: string): string {
  return `${runsDirectory}/${runId}.lease`;
}
