/** A change that the reader can ask for. Its functions get the value of its field. */
export interface Action {
	title: string;
	/** What it does, in a sentence or two. */
	effect: string;
	field?: { label: string; kind: 'text' | 'number' | 'choice'; choices?: string[] };
	/** Set if it ends something. */
	isGrave?: boolean;
	/** The name that the reader must type, if it cannot be undone. */
	confirmation?: string;
	/** Returns the command line that does the same. */
	command: (value: string) => string;
	/** Carries it out, and describes the result. */
	run: (value: string) => Promise<string>;
}
