/** System and network error codes in plain words. */
const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  ENOTDIR: 'a component of the path is not a directory',
  EISDIR: 'it is a directory',
  EEXIST: 'a file with that name already exists',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EBUSY: 'it is in use',
  EROFS: 'the file system is read-only',
  ENOSPC: 'no space is left on the disk',
  EDQUOT: 'the disk quota is exceeded',
  ENOTFOUND: 'the name does not resolve',
  EAI_AGAIN: 'the DNS server does not respond',
  ECONNREFUSED: 'nothing listens there',
  ECONNRESET: 'the connection was reset',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'the network is unreachable',
  ETIMEDOUT: 'the connection timed out',
};

/** Why something failed, without names of system calls. Unknown errors keep their original message. */
export function whyFailed(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return ('code' in error ? reasons[String(error.code)] : undefined) ?? error.message;
}

/** How programs report ENOSPC, EDQUOT and SQLITE_FULL. */
export const noSpaceWords = /no space left on device|disk quota exceeded|database or disk is full/i;
