import { declareError } from '../../core/declare-error.ts';

export const programNotUnpacked = declareError('PROGRAM_NOT_UNPACKED', {
  explanation:
    'The standalone binary runs from unpacked files, and can write them neither to the cache directory nor to the temporary directory.',
  message: ({ reasons }: { reasons: readonly string[] }) =>
    `fleet cannot unpack its own files: ${reasons.join('; ')}`,
  fix: 'Set FLEET_CACHE to a writable directory that you own.',
  example: { reasons: ['permission denied', 'read-only file system'] },
});
