/** The payload of the standalone binary: the files of the npm package, concatenated. */
export interface Program {
  /** Unique for each content. Names the directory that it is unpacked into. */
  readonly name: string;
  readonly files: readonly ProgramFile[];
}

export interface ProgramFile {
  /** With `/`, relative to the package. */
  readonly path: string;
  readonly bytes: number;
  readonly mode: number;
}

/** Asset names in the binary: the `Program` as JSON, and the file contents, compressed with Brotli. */
export const programAsset = 'program.json';
export const bytesAsset = 'program.bytes';
