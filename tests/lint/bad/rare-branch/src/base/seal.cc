void Seal() {
  RareBranch("tested");
  RareBranch("untested");  // BAD
}
