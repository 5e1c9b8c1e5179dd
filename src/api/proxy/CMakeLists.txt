kvorum_add_folders()
