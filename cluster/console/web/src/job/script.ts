// A script travels as two arguments of its job; see package cluster/internal/script.
const fileFlag = 'flyball.script-file=';
const textFlag = 'flyball.script=';

export interface Script {
	file: string;
	lines: string[];
}

/** Returns the script among the arguments of a job, if they have one. */
export function scriptOf(all: string[] = []): Script | undefined {
	const [file = '', text] = [fileFlag, textFlag].map((flag) => all.find((a) => a.startsWith(flag))?.slice(flag.length));
	return text === undefined ? undefined : { file, lines: text.trimEnd().split('\n') };
}

/** Returns the other arguments. */
export function flagsOf(all: string[] = []): string[] {
	return all.filter((a) => !a.startsWith(fileFlag) && !a.startsWith(textFlag));
}
