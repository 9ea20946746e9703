import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable } from '../../core/error-codes.ts';

export const uploadUnwritable = declareError('UPLOAD_FAILED', {
  explanation: 'A file could not be sent to a host completely. The existing file on the host is unchanged.',
  message: ({ path, output }: { path: string; output: string }) => `${path} could not be written: ${output}`,
  fix: ({ path }) => `Check free space and permissions of ${path} on the host.`,
  example: { path: '/usr/local/bin/k3s', output: 'Read-only file system' },
});

export const uploadIncomplete = uploadUnwritable.variant({
  message: ({ source, sizeBytes }: { source: string; sizeBytes: number }) =>
    `${source} ended before its ${sizeBytes} bytes were sent`,
  fix: 'Run again when no process is writing to the file: the upload resumes where it stopped.',
  example: { source: 'airgap/k3s', sizeBytes: 74_000_000 },
});

export const uploadDamaged = declareError('UPLOAD_DAMAGED', {
  explanation: 'A file has another checksum on the host than on the control node, and was not installed.',
  message: ({ path, output, expected }: { path: string; output: string; expected: string }) =>
    `${path} arrived damaged: ${output}, expected ${expected}`,
  fix: 'Run again; if it happens again, check the network and the memory of both machines.',
  example: { path: '/usr/local/bin/k3s', output: 'sha256 is 60303ae2…', expected: '9f86d081…' },
});

export const uploadNoSpace = declareError('UPLOAD_NO_SPACE', {
  explanation: 'The file system of a host has less free space than a file that fleet must send to it.',
  message: ({ path, output }: { path: string; output: string }) =>
    `not enough disk space for ${path}: ${output}`,
  fix: 'Free disk space on the host, then run again. Nothing was sent.',
  example: { path: '/usr/local/bin/k3s', output: '12 MB are free' },
});

export const uploadRefused = declareError('UPLOAD_REFUSED', {
  explanation: 'A file failed its check on the host, and was not installed.',
  message: ({ source, path, output }: { source: string; path: string; output: string }) =>
    `${source} was not put at ${path}: ${output}`,
  fix: 'Provide a valid file, then run again. The existing file on the host is unchanged.',
  example: { source: 'airgap/k3s', path: '/usr/local/bin/k3s', output: 'it does not run: Exec format error' },
});

export const sourceUnreadable = fileUnreadable.variant({
  message: ({ path, reason }: { path: string; reason: string }) => `cannot read ${path}: ${reason}`,
  fix: 'Check that the file exists and may be read.',
  example: { path: 'airgap/k3s', reason: 'no such file or directory' },
});
