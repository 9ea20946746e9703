import { readFile } from 'node:fs/promises';
import { rpmProblem } from '../../core/archives/rpm-package.ts';
import { headOf, placeholderProblem } from '../../core/placeholder-file.ts';
import { cachedStringsIn } from '../../engine/transfer/local-file.ts';
import { type AirgapFile, chartsIn, isBinary, isInstallScript } from './airgap-folder.ts';
import { maxChartBytes, packedChartProblem } from './packed-chart.ts';

/** Why a binary, install script, RPM or chart is not what its name says: `it is empty`. Cached until the file changes. */
export async function damageOf(file: AirgapFile): Promise<string | undefined> {
  const [damage] = await cachedStringsIn(file.path, 'damage-1', async () =>
    [(await found(file)) ?? []].flat(),
  );
  return damage;
}

async function found(file: AirgapFile): Promise<string | undefined> {
  const isChart = chartsIn([file]).length > 0;
  const isRpm = file.name.endsWith('.rpm');
  if (!isChart && !isRpm && !isBinary(file) && !isInstallScript(file)) return undefined;
  const head = await headOf(file.path);
  const placeholder = placeholderProblem(head);
  if (placeholder !== undefined) return placeholder;
  if (isRpm) return rpmProblem(file.path);
  if (isBinary(file)) return file.sizeBytes < elfBytes(head) ? 'it is truncated' : undefined;
  if (!isChart) return undefined;
  const problem =
    file.sizeBytes > maxChartBytes ? 'has more than 100 MiB' : packedChartProblem(await readFile(file.path));
  return problem === undefined ? undefined : `it ${problem}`;
}

/**
 * The least size of a little-endian executable: the end of its section headers and of the segments whose headers are in `head`.
 * 0 for another kind of header.
 * @see https://refspecs.linuxfoundation.org/elf/gabi4+/ch4.eheader.html
 */
function elfBytes(head: Buffer): number {
  if (head.toString('latin1', 0, 4) !== '\x7fELF') return 0;
  if (head.length < 64) return 64;
  if (head[5] !== 1) return 0;
  const word = head[4] === 2 ? 8 : 4;
  const wordAt = (at: number): number => head.readUIntLE(at, Math.min(word, 6));
  const [headerBytes, segmentBytes = 0, segments = 0, sectionBytes = 0, sections = 0] = [0, 2, 4, 6, 8].map(
    (at) => head.readUInt16LE(28 + 3 * word + at),
  );
  if (headerBytes !== 40 + 3 * word) return 0;
  const segmentEnds = Array.from({ length: segments }, (_, nth) => wordAt(24 + word) + nth * segmentBytes)
    .filter((at) => at + 5 * word <= head.length)
    .map((at) => wordAt(at + word) + wordAt(at + 4 * word));
  return segmentEnds.reduce(
    (most, end) => Math.max(most, end),
    wordAt(24 + 2 * word) + sections * sectionBytes,
  );
}
